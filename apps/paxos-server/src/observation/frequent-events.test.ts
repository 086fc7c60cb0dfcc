import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { FrequentEvents } from './frequent-events.js';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

/** What is logged for seconds with these numbers of events, with a limit of two per second. */
function logged(counts: readonly number[], wantsDebug = false): string[] {
  const words: string[] = [];
  const events = new FrequentEvents({ wantsDebug }, 2, (count) => words.push(`+${count}`));
  return counts.map((count) => {
    for (let i = 0; i < count; i++) words.push(events.count() ?? '-');
    jest.advanceTimersByTime(1000);
    return words.splice(0).join(' ');
  });
}

test('of a flood the first events are logged, then their number until a second has few again', () => {
  expect(logged([2, 3, 4, 1, 2])).toEqual(['info info', 'info info - +1', '- - - - +4', '- +1', 'info info']);
  jest.advanceTimersByTime(1000);
  expect(jest.getTimerCount()).toBe(0);
});

test('fewer are a flood when they have gone on for ten seconds, until a second is quiet', () => {
  const seconds = logged([...Array<number>(12).fill(1), 0, 1]);
  expect(seconds).toEqual([...Array<string>(10).fill('info'), '- +1', '- +1', '', 'info']);
});

test('at debug level each is logged', () => {
  expect(logged([3, 1], true)).toEqual(['info info debug +1', 'debug +1']);
});
