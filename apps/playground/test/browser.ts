// The built page in a real Chromium, which may neither log an error nor send a request.
import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import type * as Playwright from 'playwright-core';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';

const { chromium } = createRequire(import.meta.url)('playwright-core') as typeof Playwright;

/** `PLAYGROUND` names another copy of the page, such as that of an installed package. */
export const pageUrl = process.env.PLAYGROUND ?? new URL('../dist/playground.html', import.meta.url).href;

const executablePath = spawnSync(
  'sh',
  ['-c', 'command -v "$CHROMIUM" || command -v chromium || command -v google-chrome'],
  {
    encoding: 'utf8',
  },
).stdout.trim();

export const browserTest = executablePath === '' ? test.skip : test;

/** Sets up the tests of one file. The result opens the page, at the part of an address after its `#`. */
export function useBrowser(): (hash?: string, options?: BrowserContextOptions) => Promise<Page> {
  let browser: Browser | undefined;
  const problems: string[] = [];
  beforeAll(async () => {
    if (executablePath !== '') browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] });
  });
  afterEach(async () => {
    for (const context of browser?.contexts() ?? []) await context.close();
    expect(problems.splice(0)).toEqual([]);
  });
  afterAll(() => browser?.close());
  return async (hash = '', options = {}) => {
    const context = await browser!.newContext({ viewport: { width: 1280, height: 720 }, offline: true, ...options });
    const page = await context.newPage();
    page.on('console', (message) => problems.push(`console: ${message.text()}`));
    page.on('pageerror', (error) => problems.push(`error: ${error.message}`));
    page.on('request', (request) => {
      if (request.url().split('#')[0] !== pageUrl) problems.push(`request: ${request.url()}`);
    });
    await page.goto(pageUrl + hash);
    await settled(page);
    return page;
  };
}

/** Waits until the page neither plays nor replays. */
export async function settled(page: Page): Promise<void> {
  await page.locator('.page[aria-busy=false]:not([data-motion=playing])').waitFor({ timeout: 100_000 });
}

/** Presses a button, and waits until the page has drawn what came of it at once. */
export async function press(page: Page, name: string): Promise<void> {
  await page.getByRole('button', { name, exact: true }).click();
  await page.evaluate(() => new Promise(requestAnimationFrame));
  await page.locator('.page[aria-busy=false]').waitFor();
}

/** Goes from the first stop of the lesson that is shown to a later one. */
export async function playStops(page: Page, lesson: number | string, last: number): Promise<void> {
  for (let stop = 2; stop <= last; stop++) {
    await press(page, 'Next');
    await page.getByText(`Lesson ${lesson}, stop ${stop} of`).waitFor();
    await settled(page);
  }
}

/** A new run of a system, at the highest speed. */
export async function beginRun(page: Page, system: string, servers: number): Promise<Page> {
  await press(page, system);
  await choose(page, 'Number of servers', `${servers} servers`);
  await choose(page, 'Speed', '32×');
  return page;
}

export async function pay(page: Page, from: string, to: string, amount: string): Promise<void> {
  await choose(page, 'Sender', from);
  await choose(page, 'Receiver', to);
  await page.getByLabel('Amount').fill(amount);
  await press(page, 'Transfer');
}

export async function chooseServer(page: Page, server: string): Promise<void> {
  await page.getByRole('group', { name: 'Server', exact: true }).getByRole('button', { name: server }).click();
}

export async function breakServer(page: Page, server: string, fault: string): Promise<void> {
  await chooseServer(page, server);
  await press(page, fault);
  await settled(page);
}

export function clock(page: Page): Promise<string> {
  return page.getByTestId('clock').innerText();
}

/** The parts of the page whose contents do not fit into them. */
export function overflowing(page: Page): Promise<string[]> {
  const parts = 'html, aside, .eyebrow span, .guide .moment, .form, .form .row, .transport, .legend, .inspector .story';
  const cells = '.timers td > div, .plain, .plain .chip, [data-cell$=Accepted] .chip';
  return page.locator(`${parts}, ${cells}`).evaluateAll((elements) => {
    const overflows = (element: Element): boolean =>
      element.scrollHeight > element.clientHeight + 1 || element.scrollWidth > element.clientWidth + 1;
    return elements.filter(overflows).map(({ tagName, className }) => `${tagName} ${className}`);
  });
}

export async function choose(page: Page, label: string, option: string): Promise<void> {
  await page.getByLabel(label, { exact: true }).selectOption({ label: option });
}

/** Waits until a cell of the table of disks, such as `S1 Chain`, holds this text. */
export async function cellShows(page: Page, cell: string, text: string | RegExp): Promise<void> {
  await page.locator(`[data-cell="${cell}"]`, { hasText: text }).waitFor();
}

export async function sharedAddress(page: Page): Promise<string> {
  await press(page, 'Share');
  const field = page.locator('input[aria-label="Address of this run"][value*="#"]');
  const address = await field.inputValue();
  await press(page, 'Close');
  return address.slice(address.indexOf('#'));
}

export async function savedTrace(page: Page): Promise<string> {
  await press(page, 'Share');
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Save the trace')]);
  await press(page, 'Close');
  return readFile(await download.path(), 'utf8');
}

export async function dropFiles(page: Page, files: Readonly<Record<string, string>>): Promise<void> {
  const dataTransfer = await page.evaluateHandle((texts) => {
    const transfer = new DataTransfer();
    for (const [name, text] of Object.entries(texts)) transfer.items.add(new File([text], name));
    return transfer;
  }, files);
  await page.dispatchEvent('main', 'dragover', { dataTransfer });
  await page.dispatchEvent('main', 'drop', { dataTransfer });
}
