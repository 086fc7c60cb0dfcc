// `npm run measure`: prints the playground's figures for docs/reference/performance.md, and takes the README's picture.
import { execSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';

const pageUrl = new URL('../dist/playground.html', import.meta.url);
const picture = fileURLToPath(new URL('../../../docs/samples/playground.png', import.meta.url));
const loads = 9;
const steps = 200;
const leastEvents = 10_000;

const executablePath = process.env.CHROMIUM ?? execSync('command -v chromium', { encoding: 'utf8' }).trim();
const browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] });
try {
  console.log(`size: ${Math.round(statSync(pageUrl).size / 1_000)} kB`);
  await measureLoads();
  await measureSteps();
  await takePicture();
} finally {
  await browser.close();
}

async function open(deviceScaleFactor = 1) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 }, deviceScaleFactor });
  await page.goto(pageUrl.href);
  await page.getByText('Lesson 1, stop 1').waitFor();
  return page;
}

async function measureLoads() {
  const times = [];
  for (let load = 0; load < loads; load++) {
    const page = await open();
    const paint = await page.waitForFunction(
      () => performance.getEntriesByName('first-contentful-paint')[0]?.startTime,
    );
    times.push(await paint.jsonValue());
    await page.close();
  }
  report('first picture', times);
}

/** The busiest picture: seven servers of Multi-Paxos with their heartbeats, and a command about every second. */
async function measureSteps() {
  const page = await open();
  await page.getByRole('button', { name: 'Multi-Paxos' }).click();
  await page.getByLabel('Number of servers').selectOption('7');
  await page.getByLabel('Speed').selectOption('32');
  const events = async () => Number((await page.locator('.events').innerText()).replace(/\D/g, ''));
  while ((await events()) < leastEvents) {
    await page.getByRole('button', { name: 'Submit' }).click();
    await page.locator('.page[aria-busy=false][data-motion=resting]').waitFor();
  }
  await page.getByLabel('Heartbeats').check();
  report(`a step forwards after ${await events()} events`, await page.evaluate(timeSteps, ['ArrowRight', steps]));
  report('a step back', await page.evaluate(timeSteps, ['ArrowLeft', steps]));
}

/** Runs in the page. A step lasts from the key until the frame after it has been drawn. */
async function timeSteps([key, count]) {
  const times = [];
  for (let step = 0; step < count; step++) {
    const start = performance.now();
    dispatchEvent(new KeyboardEvent('keydown', { key }));
    await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
    times.push(performance.now() - start);
  }
  return times;
}

async function takePicture() {
  const page = await open(1.5);
  await page.getByLabel('Lesson', { exact: true }).selectOption({ index: 1 });
  await page.getByLabel('Speed').selectOption('32');
  for (let stop = 2; stop <= 6; stop++) {
    await page.keyboard.press('n');
    await page.getByText(`Lesson 2, stop ${stop}`).waitFor();
  }
  await page.getByLabel('Speed').selectOption('1');
  await page.screenshot({ path: picture });
}

function report(what, times) {
  const sorted = times.toSorted((a, b) => a - b).map(Math.round);
  console.log(`${what}: median ${sorted[sorted.length >> 1]} ms (${sorted[0]} to ${sorted.at(-1)})`);
}
