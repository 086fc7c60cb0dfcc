// The page once through, for every change. The suite `browser` has the rest.
import { expect } from '@jest/globals';
import { systemNames } from '../src/run/script.js';
import {
  browserTest,
  cellShows,
  choose,
  playStops,
  press,
  savedTrace,
  settled,
  sharedAddress,
  useBrowser,
} from '../test/browser.js';
import { randomRun } from '../test/random-run.js';
import { expectSameTrace } from '../test/same-trace.js';

const open = useBrowser();

browserTest(
  'the page opens on the first lesson, and a person plays two, changes one in the past, and shares it',
  async () => {
    const page = await open();
    await choose(page, 'Speed', '32×');
    await playStops(page, 1, 19);
    await cellShows(page, 'S3 Chain', '#2');
    await press(page, 'Next lesson');
    await playStops(page, 2, 7);
    await cellShows(page, 'S1 Client', 'paid after a round');
    for (let stop = 7; stop > 3; stop--) await press(page, 'Back');
    await press(page, 'Drop');
    await page.getByText('It was dropped on the way.').waitFor();
    await press(page, 'Play');
    await settled(page);
    await cellShows(page, 'S2 Chain', '#1');

    const reopened = await open(await sharedAddress(page));
    expect(await reopened.locator('main').innerText()).toBe(await page.locator('main').innerText());
    expect(await savedTrace(reopened)).toBe(await savedTrace(page));
  },
);

browserTest.each(systemNames)('a random run of %s gives the same trace in Chromium as in Node', async (system) => {
  await expectSameTrace(open, await randomRun(system, 1));
});
