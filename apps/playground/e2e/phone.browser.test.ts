// The table of disks on a phone, where a lesson must not speak of a server or a row that is out of sight.
import { expect } from '@jest/globals';
import type { Page, ViewportSize } from 'playwright-core';
import { course, lessons } from '../src/lessons/lessons.js';
import { beginRun, browserTest, choose, pay, settled, useBrowser } from '../test/browser.js';
import { playLesson } from '../test/patched.js';

const open = useBrowser();
const phone: ViewportSize = { width: 375, height: 667 };

/** The texts in the table of disks that reach beyond the window, or are cut off. */
function hiddenTexts(page: Page): Promise<(string | null)[]> {
  const parts = page.locator('.disks').locator('th, td, .chip, td > div');
  return parts.evaluateAll((elements) => {
    const isHidden = (element: Element): boolean =>
      element.getBoundingClientRect().right > innerWidth ||
      element.scrollWidth > element.clientWidth + 1 ||
      element.scrollHeight > element.clientHeight + 1;
    return elements.filter(isHidden).map(({ textContent }) => textContent);
  });
}

/** These panels, if they do not lie wholly on the first screen. */
function belowTheFold(page: Page, selector: string): Promise<string[]> {
  return page.locator(selector).evaluateAll((panels: Element[]) => {
    const below = panels.filter((panel) => panel.getBoundingClientRect().bottom + scrollY > innerHeight);
    return below.map(({ className }) => className);
  });
}

browserTest.each(course)(
  'a phone shows the text, the disks of all servers and any cut link without scrolling at each stop of the lesson at #lesson=%i',
  async (number) => {
    const lesson = lessons[number - 1]!;
    const { run, moments } = await playLesson(number);
    const page = await open(`#lesson=${number}`, { viewport: phone });
    await choose(page, 'Speed', '32×');
    for (const [index, { title, time }] of moments.entries()) {
      if (index > 0) await page.keyboard.press('PageDown');
      await page.getByRole('heading', { name: title, exact: true }).waitFor();
      await settled(page);
      expect({ title, hidden: await hiddenTexts(page) }).toEqual({ title, hidden: [] });
      const hasCuts = run.recording.frameAt(time).cuts.size > 0;
      const needed = `.guide, .rule-warning, .disks${hasCuts ? ', .ring' : ''}`;
      expect({ title, below: await belowTheFold(page, needed) }).toEqual({ title, below: [] });
    }
    expect(await page.locator('.disks thead button').count()).toBe(lesson.setup.servers);
  },
  60_000,
);

browserTest('a phone shows the disks of seven servers', async () => {
  const page = await open('', { viewport: phone });
  await beginRun(page, 'Bank', 7);
  await pay(page, 'S7', 'S1', '60');
  await settled(page);
  await pay(page, 'S1', 'S2', '150');
  await settled(page);
  expect(await hiddenTexts(page)).toEqual([]);
});
