import { expect, test } from '@jest/globals';
import { outcomeOf, type Facts } from './outcome.js';

const returned: Facts = {
  hasReturned: true,
  wasSignalled: false,
  isBlind: false,
  isLockLost: false,
  isStopping: false,
  wasCallRefused: false,
  isCancelledByCaller: false,
};
const lost = { wasSignalled: true, isLockLost: true };
const closed = { wasSignalled: true, isStopping: true };

test.each<[string, Partial<Facts>, ofJob: string, ofRunOnce: string]>([
  ['returns in time', {}, 'done', 'done'],
  ['returns within the grace period', { isStopping: true }, 'done', 'done'],
  ['throws', { hasReturned: false }, 'failed', 'failed'],
  ['throws within the grace period', { hasReturned: false, isStopping: true }, 'interrupted', 'interrupted'],
  ['returns after the loss of its lock', lost, 'lost', 'lost'],
  ['is blind, and returns after the loss of its lock', { ...lost, isBlind: true }, 'done', 'done'],
  ['is blind, and throws after the loss of its lock', { ...lost, isBlind: true, hasReturned: false }, 'lost', 'lost'],
  ['returns after the close', closed, 'interrupted', 'interrupted'],
  ['is blind, and returns after the close', { ...closed, isBlind: true }, 'done', 'interrupted'],
  [
    'is blind, and had a call refused',
    { ...closed, isBlind: true, wasCallRefused: true },
    'interrupted',
    'interrupted',
  ],
  ['returns after its limit', { wasSignalled: true }, 'failed', 'failed'],
  ['may have obeyed its caller', { ...lost, isBlind: true, isCancelledByCaller: true }, 'interrupted', 'interrupted'],
])('a task that %s has the outcome of its kind', (_, given, ofJob, ofRunOnce) => {
  const facts = { ...returned, ...given };
  expect(outcomeOf(facts, { blindTaskIsDoneAfter: 'anySignal' })).toBe(ofJob);
  expect(outcomeOf(facts, { blindTaskIsDoneAfter: 'lostLock' })).toBe(ofRunOnce);
});
