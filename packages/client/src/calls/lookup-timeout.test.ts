import { afterEach, expect, jest, test } from '@jest/globals';
import { LookupTimeout, wasBusySince } from './lookup-timeout.js';

afterEach(() => {
  jest.restoreAllMocks();
});

/** Replaces the event loop's counters, because a stall of the machine makes a real wait count as work. */
function fakeEventLoop() {
  const totals = { idle: 0, active: 0 };
  jest.spyOn(performance, 'eventLoopUtilization').mockImplementation((since) => {
    const idle = totals.idle - (since?.idle ?? 0);
    const active = totals.active - (since?.active ?? 0);
    return { idle, active, utilization: active / (idle + active) };
  });
  return totals;
}

test('the timeout doubles after each failure of a busy process, and is reset by an answer or an idle failure', async () => {
  const loop = fakeEventLoop();
  const busyFailure = async () => {
    loop.active += 60;
    loop.idle += 40;
    throw new Error('too late');
  };
  const idleFailure = async () => {
    loop.active += 40;
    loop.idle += 60;
    throw new Error('nobody answers');
  };
  const answer = async () => {};
  const busyFailures = Array.from({ length: 6 }, () => busyFailure);
  const outcomes = [...busyFailures, idleFailure, busyFailure, answer, idleFailure];

  const lookupTimeout = new LookupTimeout();
  const times: (number | undefined)[] = [];
  for (const outcome of outcomes) {
    const lookup = lookupTimeout.within(({ timeoutMs }) => {
      times.push(timeoutMs);
      return outcome();
    });
    await lookup.catch(() => {});
  }
  expect(times).toEqual([2_000, 4_000, 8_000, 16_000, 32_000, 32_000, 32_000, 2_000, 4_000, 2_000]);
});

test('a process that has only computed counts as busy on the real event loop', () => {
  const before = performance.eventLoopUtilization();
  for (const end = performance.now() + 5; performance.now() < end;);
  expect(wasBusySince(before)).toBe(true);
});
