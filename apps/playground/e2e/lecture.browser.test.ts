// The page as a lecturer and a beginner use it.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { describe, expect } from '@jest/globals';
import type Axe from 'axe-core';
import type { Page } from 'playwright-core';
import { course, lessons, placeOf } from '../src/lessons/lessons.js';
import {
  beginRun,
  breakServer,
  browserTest,
  cellShows,
  choose,
  overflowing,
  pay,
  playStops,
  press,
  settled,
  sharedAddress,
  useBrowser,
} from '../test/browser.js';
import { playLesson } from '../test/patched.js';

const open = useBrowser();
const projector = { width: 1024, height: 768 };
const axeSource = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

const ownRun = async (system: string, servers = 3) =>
  beginRun(await open('', { viewport: projector }), system, servers);
const shows = (page: Page, text: string) => page.getByText(text).first().waitFor();

/** A page at a stop of the lesson with this number. */
async function atStop(number: number, stop: number, options = {}) {
  const { moments } = await playLesson(number);
  return open(`#lesson=${lessons[number - 1]!.name}&at=${moments.at(stop < 0 ? stop : stop - 1)!.time}`, {
    viewport: projector,
    ...options,
  });
}

async function axeFindings(page: Page) {
  await page.evaluate(axeSource);
  const { violations } = await page.evaluate(() => (globalThis as unknown as { axe: typeof Axe }).axe.run());
  return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
}

/** The badges that touch a lane or another badge, and the crosses that are on no lane. */
function misplacedSigns(page: Page) {
  return page.evaluate(() => {
    const circles = (selector: string) =>
      [...document.querySelectorAll(`.canvas ${selector}`)].map((element) => {
        const { x, y, width, height } = element.getBoundingClientRect();
        return { x: x + width / 2, y: y + height / 2, radius: width / 2 };
      });
    const lanes = circles('.lane');
    const badges = circles('.badge');
    const laneAt = (y: number, within: number) => lanes.findIndex((lane) => Math.abs(lane.y - y) < within);
    const heaped = badges.filter((a) => badges.some((b) => a !== b && Math.hypot(a.x - b.x, a.y - b.y) < 2 * a.radius));
    return [
      ...heaped,
      ...badges.filter(({ y, radius }) => laneAt(y, radius) >= 0),
      ...circles('.loss').filter(({ y }) => laneAt(y, 1) < 0),
    ];
  });
}

describe.each([projector, { width: 1280, height: 720 }, { width: 1920, height: 1080 }])(
  'in a window of $width by $height',
  (viewport) => {
    browserTest.each(course)(
      'PageDown plays each stop of the lesson at #lesson=%i, and all of it fits',
      async (number) => {
        const { moments } = await playLesson(number);
        const page = await open('', { viewport });
        await choose(page, 'Lesson', `${placeOf(number)}. ${lessons[number - 1]!.title}`);
        await choose(page, 'Speed', '32×');
        for (const [index, { title }] of moments.entries()) {
          if (index > 0) await page.keyboard.press('PageDown');
          await page.getByRole('heading', { name: title, exact: true }).waitFor();
          await settled(page);
          expect([title, await overflowing(page), await misplacedSigns(page)]).toEqual([title, [], []]);
        }
      },
      60_000,
    );

    browserTest('each of seven servers shows all balances and its vote, unclipped', async () => {
      const page = await beginRun(await open('', { viewport }), 'Bank', 7);
      await pay(page, 'S7', 'S1', '60');
      await settled(page);
      await pay(page, 'S1', 'S2', '150');
      await settled(page);
      for (let step = 0; step < 8; step++) await press(page, 'One message back');
      await cellShows(page, 'S7 Accepted', 'block 1 under (1, S1)');
      expect([await page.locator('[data-cell$=Balances] .chip').count(), await overflowing(page)]).toEqual([49, []]);
    });
  },
);

describe('a beginner', () => {
  browserTest('sees each panel only from the stop that explains it', async () => {
    const page = await open();
    await choose(page, 'Speed', '32×');
    const firstSeen: Record<string, number> = {};
    for (let stop = 1; stop <= 19; stop++) {
      if (stop > 1) await press(page, 'Next');
      await shows(page, `Lesson 1, stop ${stop} of 19`);
      for (const panel of ['ring', 'disks', 'diagram', 'inspector', 'invariants', 'form'])
        if (await page.locator(`.${panel}`).count()) firstSeen[panel] ??= stop;
    }
    expect(firstSeen).toEqual({ ring: 1, disks: 4, diagram: 15, inspector: 19, invariants: 19, form: 19 });
  });

  browserTest('gets the definition of a term and of a row by mouse, by touch and by keyboard', async () => {
    const page = await atStop(9, 9, { hasTouch: true });
    const definition = page.getByRole('tooltip');
    for (const [name, text] of [
      ['ballot', 'ranks a round'],
      ['Promised', 'The highest ballot'],
    ] as const) {
      const term = page.getByRole('button', { name, exact: true });
      for (const reach of [() => term.hover(), () => term.tap(), () => term.focus()]) {
        await reach();
        expect(await definition.innerText()).toContain(text);
        const { x, y, width, height } = (await definition.boundingBox())!;
        expect(Math.min(x, y, projector.width - x - width, projector.height - y - height)).toBeGreaterThanOrEqual(0);
        await page.keyboard.press('Escape');
        await definition.waitFor({ state: 'detached' });
        await page.getByRole('heading', { level: 1 }).click();
      }
    }
  });

  browserTest('follows the advice for a first transfer, and gets a block', async () => {
    const page = await ownRun('Bank');
    for (const advice of ['Transfer 60 from S2 to S1.', 'Now transfer 150 from S1 to S2.']) {
      await shows(page, advice);
      await press(page, 'Transfer');
      await settled(page);
    }
    for (const server of ['S1', 'S2', 'S3']) await cellShows(page, `${server} Chain`, '#1');
  });

  browserTest.each(['.retry button >> nth=0', '[data-cell="S1 Next timer"] button'])(
    'sees that a retry is due, and jumps to it by %s',
    async (jump) => {
      const page = await ownRun('Bank');
      for (const [from, to, amount] of [
        ['S1', 'S2', '150'],
        ['S2', 'S3', '10'],
        ['S2', 'S1', '60'],
      ] as const) {
        await pay(page, from, to, amount);
        await settled(page);
      }
      await shows(page, 'S1 tries again in');
      expect([await page.locator('.countdown').count(), await overflowing(page)]).toEqual([1, []]);
      await page.locator(jump).click();
      await cellShows(page, 'S1 Client', 'paid after waiting for money');
    },
  );

  browserTest('withdraws a pending transfer', async () => {
    const page = await ownRun('Bank');
    await pay(page, 'S1', 'S2', '150');
    await press(page, 'Withdraw');
    await cellShows(page, 'S1 Client', 'withdrawn');
    await cellShows(page, 'S1 Pending', '–');
  });

  browserTest('experiments at a stop, and comes back to it', async () => {
    const page = await atStop(3, 3);
    const before = await page.locator('.page').innerText();
    await press(page, 'Drop');
    await press(page, 'Tokens');
    await press(page, 'Back to the lesson');
    expect(await page.locator('.page').innerText()).toBe(before);
  });
});

describe('a rule', () => {
  const warning = (page: Page) => page.locator('.rule-warning').allInnerTexts();

  browserTest('is kept in the first run of its lesson, and turns an invariant red in the second', async () => {
    const page = await atStop(14, -1);
    expect([await warning(page), await page.locator('.invariants .broken').count()]).toEqual([[], 0]);
    await press(page, 'Now without the rule');
    await choose(page, 'Speed', '32×');
    await playStops(page, '7b', 7);
    expect(await warning(page)).toEqual(['This is no longer Synod’s protocol: an acceptor ignores its promise.']);
    expect(await page.locator('.invariants .broken').innerText()).toContain('All chains agree');
    await page.getByRole('button', { name: 'Promised', exact: true }).hover();
    expect(await page.getByRole('tooltip').innerText()).toContain('in this run it accepts lower ones too');
  });

  browserTest('is switched off in a run of one’s own, which can be shared and leads to the lesson', async () => {
    const page = await ownRun('Bank');
    await press(page, 'Rules');
    for (const rule of ['A promise is not written to disk', 'An acceptor ignores its promise']) {
      await page.getByLabel(rule).click();
      await page.locator('.rule-warning', { hasText: rule }).waitFor();
    }
    await press(page, 'Close');
    await pay(page, 'S2', 'S1', '60');
    await pay(page, 'S1', 'S2', '150');
    await settled(page);
    await cellShows(page, 'S3 Chain', '#1');
    await cellShows(page, 'S3 Promised', '(1, S1) in memory');
    await shows(page, 'A run of your own rarely shows any harm');
    expect(await overflowing(page)).toEqual([]);

    const shared = await open(await sharedAddress(page), { viewport: projector });
    expect(await shared.locator('main').innerText()).toBe(await page.locator('main').innerText());
    await press(shared, 'Lesson 8a');
    await shows(shared, 'The rule: write a promise to disk');
    await press(page, 'Tokens');
    expect([await warning(page), await warning(shared)]).toEqual([[], []]);
  });
});

browserTest('the table shows both servers that believe they lead', async () => {
  const page = await atStop(11, 8);
  expect(await page.locator('.disks thead span', { hasText: /^leader/ }).allInnerTexts()).toEqual([
    'leader, paused',
    'leader',
  ]);
});

browserTest('the circles show the value and the tag of the token that was last asked for', async () => {
  const page = await atStop(10, -1);
  await page.getByRole('button', { name: 'S3 "blue" (2, S1)', exact: true }).waitFor();
  await choose(page, 'Token', '102');
  await press(page, 'Read');
  await page.locator('.ring').getByText('Token 102').waitFor();
  expect(await page.locator('.ring .copy').count()).toBe(0);
});

describe('the diagram', () => {
  const xOfLast = async (page: Page) => (await page.locator('.canvas .now').boundingBox())!.x;

  browserTest('marks each loss on the lane of its receiver', async () => {
    const page = await atStop(4, 2);
    const middles = (selector: string) =>
      page
        .locator(`.canvas ${selector}`)
        .evaluateAll((all) =>
          all.map((each) => each.getBoundingClientRect()).map(({ y, height }) => Math.round(y + height / 2)),
        );
    expect(await middles('.loss')).toEqual((await middles('.lane')).slice(2));
  });

  browserTest('keeps the badges of an election among five apart', async () => {
    const page = await ownRun('Multi-Paxos', 5);
    const leader = (await page.locator('.server.leader .name').textContent())!;
    await breakServer(page, leader, 'Crash');
    await press(page, 'Zoom out');
    expect(await page.locator('.canvas .badge').count()).toBeGreaterThan(10);
    expect(await misplacedSigns(page)).toEqual([]);
  });

  browserTest(
    'zooms and pans by its buttons, the wheel and dragging, and follows the time again after a step',
    async () => {
      const page = await atStop(3, -1);
      const count = () => page.locator('.canvas .way').count();
      const usual = await count();
      const present = await xOfLast(page);
      await press(page, 'Zoom out');
      expect(await count()).toBeGreaterThan(usual);
      await press(page, 'Zoom in');
      expect(await count()).toBe(usual);
      await press(page, 'Pan to earlier');
      expect(await xOfLast(page)).toBeGreaterThan(present + 50);
      await press(page, 'Pan to later');
      expect(await xOfLast(page)).toBeCloseTo(present, 0);
      const { x, y } = (await page.locator('.canvas').boundingBox())!;
      await page.mouse.move(x + 100, y + 15);
      await page.mouse.down();
      await page.mouse.move(x + 200, y + 15, { steps: 4 });
      await page.mouse.up();
      await page.evaluate(() => new Promise(requestAnimationFrame));
      expect(await xOfLast(page)).toBeCloseTo(present + 100, 0);
      await press(page, 'One message back');
      expect(await xOfLast(page)).toBeCloseTo(present, 0);
      await page.mouse.move(x + 200, y + 100);
      await page.mouse.wheel(0, -1_000);
      await page.locator('[aria-label="Zoom in"][aria-disabled=true]').waitFor();
    },
  );

  browserTest('fades all that has nothing to do with a selected server or message', async () => {
    const page = await atStop(1, -1);
    const clear = () => page.locator('.canvas .message:not(.faded) .way').count();
    expect(await clear()).toBe(10);
    await press(page, 'Lane of S2');
    expect([await clear(), await page.locator('.ring .faded').count()]).toEqual([5, 2]);
    await page.locator('.canvas .badge').last().click({ force: true });
    expect([await clear(), await page.locator('.ring .server.faded').count()]).toEqual([1, 1]);
    await page.keyboard.press('Escape');
    expect(await page.locator('.faded').count()).toBe(0);
  });
});

describe('in a lecture hall', () => {
  const clickList = async (page: Page, label: string) => {
    await page.getByLabel(label, { exact: true }).click();
    await page.keyboard.press('Escape');
  };

  browserTest.each<[string, (page: Page) => Promise<unknown>]>([
    ['the list of lessons', (page) => clickList(page, 'Lesson')],
    ['the speed', (page) => clickList(page, 'Speed')],
    ['the sender', (page) => clickList(page, 'Sender')],
    ['the slider', (page) => page.getByLabel('Moment').click({ position: { x: 2, y: 5 } })],
    ['the box for heartbeats', (page) => page.getByLabel('Heartbeats').dblclick()],
    ['a server', (page) => page.locator('.ring .server').first().click()],
    ['a term', (page) => page.locator('.guide .term').first().click()],
    ['a dialog', (page) => press(page, 'Help').then(() => press(page, 'Close'))],
  ])('the keys work after the mouse was used on %s', async (_, useMouse) => {
    const page = await open('#lesson=2');
    await choose(page, 'Speed', '32×');
    const forms = () =>
      page
        .locator('select, input[type=checkbox]')
        .evaluateAll((all) =>
          all.map((each) => `${(each as HTMLInputElement).value} ${(each as HTMLInputElement).checked}`),
        );
    const before = await forms();
    for (const key of ['ArrowRight', 'PageDown', 'Space']) {
      await useMouse(page);
      await page.keyboard.press(key);
      // The first step goes only to the lesson's first action, which leaves the clock as it is.
      if (key === 'ArrowRight') await page.keyboard.press(key);
      await page
        .getByTestId('clock')
        .filter({ hasNotText: /^0\.0 ms$/ })
        .waitFor();
      await settled(page);
      await press(page, 'Back to the start');
    }
    expect([await forms(), await page.getByRole('dialog').count()]).toEqual([before, 0]);
  });

  browserTest('a remote goes through the stops and the lessons, also from a text field', async () => {
    const page = await atStop(9, -1);
    await page.getByLabel('Amount').click();
    await page.keyboard.press('PageDown');
    await shows(page, 'Lesson 2, stop 1 of');
    await choose(page, 'Speed', '32×');
    await playStops(page, 2, 2);
    for (const text of ['Lesson 2, stop 1 of', 'Lesson 1, stop 19 of', 'Lesson 1, stop 18 of']) {
      await page.keyboard.press('PageUp');
      await shows(page, text);
    }
  });

  // A browser zooms by making the window smaller in CSS pixels, and each of those pixels larger.
  browserTest.each([1920, 1024])('the browser’s zoom enlarges the text of a window that is %i wide', async (width) => {
    const heightsAt = async (zoom: number) => {
      const viewport = { width: Math.round(width / zoom), height: Math.round((width * 0.75) / zoom) };
      const page = await atStop(1, 3, { viewport, deviceScaleFactor: zoom });
      const boxes = await Promise.all(
        ['.guide .term', '.chip', '.lane-name text'].map((text) => page.locator(text).first().boundingBox()),
      );
      return boxes.map((box) => box!.height * zoom);
    };
    const usual = await heightsAt(1);
    const zoomed = await heightsAt(1.5);
    expect(Math.min(...zoomed.map((height, index) => height / usual[index]!))).toBeGreaterThan(1.2);
  });

  browserTest.each(['light', 'dark'])(
    'axe-core finds nothing in the %s theme',
    async (colorScheme) => {
      for (const [lesson, stop] of [
        [9, 1],
        [9, 13],
        [1, 6],
        [4, 4],
        [6, -1],
        [7, 4],
        [8, -1],
        [10, 6],
        [19, -1],
      ] as const)
        expect([lesson, stop, await axeFindings(await atStop(lesson, stop, { colorScheme }))]).toEqual([
          lesson,
          stop,
          [],
        ]);
      const page = await beginRun(
        await open('', { viewport: projector, colorScheme: colorScheme as 'light' }),
        'Bank',
        7,
      );
      expect(await axeFindings(await open('#exercise=keep-promise', { colorScheme: colorScheme as 'light' }))).toEqual(
        [],
      );
      await pay(page, 'S1', 'S2', '150');
      await settled(page);
      await page.getByRole('button', { name: 'Chain', exact: true }).hover();
      expect(await axeFindings(page)).toEqual([]);
      for (const dialog of ['Rules', 'Help', 'Share', 'Split …', 'Show all of S1']) {
        await press(page, dialog);
        expect([dialog, await axeFindings(page)]).toEqual([dialog, []]);
        await press(page, 'Close');
      }
    },
    120_000,
  );
});
