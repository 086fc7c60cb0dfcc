import { expect, test } from '@jest/globals';
import { ChurnSet } from './churn-set.js';

test('an item that is deleted during a loop does not come, although the set has moved to a new table', () => {
  const set = new ChurnSet(['first', 'deleted', 'last']);
  const seen: string[] = [];
  for (const item of set) {
    seen.push(item);
    for (let i = 0; i < 2_000; i++) {
      set.add('passing');
      set.delete('passing');
    }
    set.delete('deleted');
  }
  expect([seen, set.size]).toEqual([['first', 'last'], 2]);
});
