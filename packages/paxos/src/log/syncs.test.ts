import { expect, test } from '@jest/globals';
import { Syncs } from './syncs.js';

test('only a round that began later tells, and only if it found out itself', () => {
  const syncs = new Syncs();
  syncs.ask(1, 5); // a round is under way that began after the fourth asking, and may have heard its promises already
  expect(syncs.settled({ kind: 'fresh', asked: 4, gathered: [], more: false })).toEqual([]);
  syncs.ask(2, 6);
  expect(syncs.settled({ kind: 'other' })).toEqual([]);
  expect(syncs.settled({ kind: 'empty', asked: 5, gathered: [], more: false })).toEqual([1]);
  expect(syncs.waiting).toBe(1);
  expect(syncs.settled({ kind: 'fresh', asked: 6, gathered: [], more: false })).toEqual([2]);
  expect(syncs.waiting).toBe(0);
});
