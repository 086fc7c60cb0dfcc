// The exercises as a student solves them and a teacher checks them, by the page's controls alone.
import { describe, expect } from '@jest/globals';
import type { Page } from 'playwright-core';
import { exercises } from '../src/exercises/exercises.js';
import { lessonOn, placeOf } from '../src/lessons/lessons.js';
import { readAddress } from '../src/run/address.js';
import { ruleNames, type Action } from '../src/run/script.js';
import {
  breakServer,
  browserTest,
  choose,
  chooseServer,
  overflowing,
  pay,
  press,
  settled,
  sharedAddress,
  useBrowser,
} from '../test/browser.js';
import { actionsIn, mostStepsForwards, solutions, type Step } from '../test/solutions.js';

const open = useBrowser();

const verdict = (page: Page): Promise<string> => page.locator('.goal .verdict').innerText();

async function act(page: Page, action: Action): Promise<void> {
  switch (action.type) {
    case 'transfer':
      return pay(page, action.from, action.to, action.amount);
    case 'write':
      await choose(page, 'Server of the client', action.server);
      await page.getByLabel('Name', { exact: true }).fill(action.name);
      return press(page, 'Write');
    case 'read':
      await choose(page, 'Server of the client', action.server);
      return press(page, 'Read');
    case 'crash':
      return breakServer(page, action.server, 'Crash');
    case 'restart':
      return breakServer(page, action.server, 'Restart');
    case 'cut':
      await chooseServer(page, action.server);
      await choose(page, 'Other end of the link', action.peer);
      return press(page, 'Cut link to');
    case 'split':
      await press(page, 'Split …');
      for (const server of ['S1', 'S2', 'S3'])
        await page.getByRole('checkbox', { name: server }).setChecked(action.group.includes(server));
      return press(page, 'Split');
    default:
      throw new Error(`no solution needs the action ${action.type}`);
  }
}

async function stepUntil(page: Page, wanted: RegExp): Promise<void> {
  for (let count = 0; count < mostStepsForwards; count++) {
    await press(page, 'One message forwards');
    if (await page.locator('.inspector').getByRole('heading', { name: wanted }).isVisible()) return;
  }
  throw new Error(`no message matches ${wanted}`);
}

async function carryOut(page: Page, steps: readonly Step[]): Promise<void> {
  await choose(page, 'Speed', '32×');
  for (const step of steps) {
    if (step === 'play') await press(page, 'Play');
    else if (step instanceof RegExp) await stepUntil(page, step);
    else await act(page, step);
    await settled(page);
  }
}

describe.each(ruleNames)('the exercise %s', (rule) => {
  const { title, hints } = exercises[rule];
  const actions = actionsIn(solutions[rule]);

  browserTest(
    'is solved by the controls, and the link that is handed in is judged again',
    async () => {
      const page = await open();
      await choose(page, 'Lesson', `Exercise: ${title}`);
      expect(await verdict(page)).toBe('Not reached yet.');
      await carryOut(page, solutions[rule]);
      expect(await verdict(page)).toBe(`Reached with ${actions.length} actions.`);
      const handedIn = await open(await sharedAddress(page));
      expect(await handedIn.locator('.goal').innerText()).toBe(await page.locator('.goal').innerText());
    },
    60_000,
  );

  browserTest(
    'has steps that are all carried out with the rule on, and then break nothing',
    async () => {
      const page = await open(`#exercise=${rule}`);
      await press(page, 'Rules');
      await page.getByRole('dialog').getByRole('checkbox', { checked: true }).click();
      await press(page, 'Close');
      await page.getByText('so that rule is on again').waitFor();
      await press(page, 'Dismiss');
      // This pauses the time, which outside an exercise the first action would start.
      await page.keyboard.press('Home');
      await carryOut(page, solutions[rule]);
      const { source } = await readAddress(await sharedAddress(page));
      const recorded = 'script' in source ? source.script.actions : [];
      expect(recorded.map(({ action }) => action.type)).toEqual(actions.map(({ type }) => type));
      expect(await page.locator('.rule-warning, .invariants .broken').count()).toBe(0);
    },
    60_000,
  );

  browserTest.each([
    { width: 1024, height: 768 },
    { width: 1280, height: 720 },
  ])(
    'gives one hint at a time in a window of $width by $height, and the last leads to the lesson',
    async (viewport) => {
      const page = await open(`#exercise=${rule}`, { viewport });
      const text = page.locator('.guide .text');
      expect(await page.locator('.eyebrow').innerText()).toContain(rule);
      expect(hints).not.toContain(await text.innerText());
      expect(await overflowing(page)).toEqual([]);
      for (const [index, hint] of hints.entries()) {
        await press(page, index === 0 ? 'Hint' : 'Next hint');
        expect([await text.innerText(), await overflowing(page)]).toEqual([hint, []]);
      }
      await press(page, 'Next hint');
      const lesson = `Lesson ${placeOf(lessonOn(rule))}`;
      await press(page, lesson);
      await page.getByText(`${lesson}, stop 1 of`).waitFor();
      expect(await page.locator('.goal').count()).toBe(0);
    },
  );
});

browserTest.each([375, 800])('the goal stays in view at the controls of a window that is %i wide', async (width) => {
  const page = await open('#exercise=adopt-block', { viewport: { width, height: 667 } });
  await page.locator('.invariants').scrollIntoViewIfNeeded();
  expect(await page.evaluate(() => scrollY)).toBeGreaterThan(400);
  expect((await page.locator('.goal').boundingBox())!.y).toBe(0);
});

browserTest('the list of rules leads to an exercise, and Back returns to an attempt that was left', async () => {
  const page = await open();
  await press(page, 'Rules');
  await page.getByRole('dialog').getByRole('button', { name: 'Exercise' }).first().click();
  await pay(page, 'S1', 'S2', '7');
  await page.waitForURL(/#exercise=adopt-block&.*run=/);
  await press(page, 'Dismiss');
  await press(page, 'Tokens');
  await page.getByText('You have left the exercise.').waitFor();
  await page.waitForURL(/#run=/);
  await page.goBack();
  expect(await verdict(page)).toBe('Not reached yet.');
});
