import { expect, test } from '@jest/globals';
import { StalledCopy } from './stalled-copy.js';

test('a long copy gets no advice to restart until it has brought no key for ten seconds', () => {
  const copy = new StalledCopy('S1');
  for (let minute = 0; minute <= 3; minute++) expect(copy.observe(minute * 100, minute * 60_000)).toBeUndefined();
  expect(copy.observe(300, 189_999)).toBeUndefined();
  expect(copy.observe(300, 190_000)).toContain('restart S1');
  expect(copy.observe(301, 190_001)).toBeUndefined();
});
