import { expect, jest, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { Turns } from './turns.js';

test.each(['large', 'request'] as const)(
  'a wait in the lane %s counts towards an overload only without room',
  (lane) => {
    const turns = new Turns(new TestClock());
    const noteWait = jest.spyOn(turns.backlog, 'noteWait');
    const account = turns.open({}, 'unary');
    expect(account.admits(100_000, () => {}, lane)).toBe(false);
    expect(noteWait).not.toHaveBeenCalled();

    account.hold(32 << 20, lane);
    account.admits(100_000, () => {}, lane);
    expect(noteWait).toHaveBeenCalledTimes(1);
  },
);
