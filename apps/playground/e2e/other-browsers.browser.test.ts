// The page in Firefox and WebKit. `SCREENSHOTS` names a folder that gets a picture of what each test has reached.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { lessonOn, numberOf } from '../src/lessons/lessons.js';
import { readAddress } from '../src/run/address.js';
import { pageUrl } from '../test/browser.js';
import type { Driver } from '../test/other-browsers/driver.js';
import { firefox } from '../test/other-browsers/firefox.js';
import { Programs } from '../test/other-browsers/programs.js';
import { webkit } from '../test/other-browsers/webkit.js';
import { playLesson } from '../test/patched.js';
import { lastFrame, row } from '../test/reading.js';
import { addressOf } from '../test/same-trace.js';
import { attempt } from '../test/students.js';

const timeoutMs = 180_000;
/** The diagram adapts to a new size one frame after the layout has changed. */
const afterTwoFrames = 'return new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));';

for (const browser of [firefox, webkit]) {
  // A browser that is not installed is skipped. apps/playground/README.md names its packages.
  (browser.isInstalled ? describe : describe.skip)(`in ${browser.name}`, () => {
    let programs: Programs;
    let driver: Driver;

    beforeAll(async () => {
      programs = new Programs();
      driver = await browser.start(programs);
      await driver.resize(1280, 720);
    }, timeoutMs);
    afterAll(() => programs.stop());

    const textsOf = (selector: string): Promise<string[]> =>
      driver.execute(`return [...document.querySelectorAll('${selector}')].map((each) => each.textContent);`);
    const press = (name: string): Promise<unknown> => driver.click(`//button[.="${name}"]`);

    async function shows(selector: string, text: string): Promise<void> {
      const isShown = async (): Promise<boolean> => (await textsOf(selector)).some((each) => each.includes(text));
      await until(isShown, `${selector} shows "${text}"`);
    }

    async function open(hash: string): Promise<void> {
      await driver.navigate('about:blank');
      await driver.navigate(pageUrl + hash);
      await shows('.page[aria-busy=false] h1', 'Synod');
    }

    async function saveScreenshot(name: string): Promise<void> {
      const folder = process.env.SCREENSHOTS;
      if (folder === undefined) return;
      await driver.execute(afterTwoFrames);
      await mkdir(folder, { recursive: true });
      await writeFile(join(folder, `${browser.name}-${name}.png`), await driver.screenshot(), 'base64');
    }

    /** Plays the lesson that is shown. Each stop must have the text that Node has recorded, and hide none of it. */
    async function playThrough(number: number): Promise<void> {
      await driver.click('//select[@aria-label="Speed"]/option[.="32×"]');
      const { moments } = await playLesson(number);
      for (const [index, { title, text }] of moments.entries()) {
        if (index > 0) await press('Next');
        await shows('[data-motion=resting] .guide h2', title);
        expect((await textsOf('.guide .text')).join('\n\n')).toBe(text);
        const hiddenPixels = await driver.execute(
          'const moment = document.querySelector(".moment"); return moment.scrollHeight - moment.clientHeight;',
        );
        expect({ title, hiddenPixels }).toEqual({ title, hiddenPixels: 0 });
      }
    }

    test(
      'the first lesson underlines its terms, shows the button Next, and plays to its end',
      async () => {
        await open('');
        const lines = await driver.execute<string[]>(
          'return [...document.querySelectorAll(".term")].map((term) => getComputedStyle(term).textDecorationLine);',
        );
        expect(new Set(lines)).toEqual(new Set(['underline']));
        const isNextInView =
          'return document.querySelector(".guide .primary").getBoundingClientRect().bottom <= innerHeight;';
        expect(await driver.execute(isNextInView)).toBe(true);
        await saveScreenshot('first-stop');
        await playThrough(numberOf('first-round'));
        await shows('[data-cell="S3 Chain"]', '#2');
        await saveScreenshot('last-stop');
      },
      timeoutMs,
    );

    test(
      'the lesson on a rule keeps the invariants with it, and breaks one without it',
      async () => {
        await open('#lesson=store-promise');
        await playThrough(lessonOn('store-promise'));
        expect(await textsOf('.invariants .broken')).toEqual([]);
        await press('Now without the rule');
        await playThrough(lessonOn('store-promise') + 1);
        await shows('.invariants .broken', 'All chains agree');
        await saveScreenshot('rule');
      },
      timeoutMs,
    );

    test(
      'a link from Node is replayed and judged, and the page shares the same run',
      async () => {
        const { run } = (await attempt('keep-promise')).getState();
        await open(`${await addressOf(run)}&exercise=keep-promise`);
        await shows('.goal', 'Reached with 6 actions.');
        expect(await textsOf('[data-cell$=Chain] .chip')).toEqual(row(lastFrame(run), 'Chain').filter(Boolean));
        expect(await textsOf('.notice')).toEqual([]);
        await saveScreenshot('exercise');

        await press('Share');
        const shared = (): Promise<string> => driver.execute('return document.querySelector("dialog input")?.value;');
        const { source } = await readAddress(await until(shared, 'the link is shown'));
        expect(source).toEqual({
          exercise: 'keep-promise',
          script: run.script,
          fingerprint: run.recording.fingerprint,
        });
      },
      timeoutMs,
    );
  });
}
