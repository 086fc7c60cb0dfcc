// The built page in a real Chromium, which may neither log an error nor send a request.
import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import type * as Playwright from 'playwright-core';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';

const { chromium } = createRequire(import.meta.url)('playwright-core') as typeof Playwright;

/** `PLAYGROUND` names another copy of the page, such as that of an installed package. */
const pageUrl = process.env.PLAYGROUND ?? new URL('../../cli/dist/playground.html', import.meta.url).href;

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
