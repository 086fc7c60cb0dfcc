import { performance } from 'node:perf_hooks';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { realTime } from '@synod/kernel/internal/real-time';
import { backgroundClock } from '@synod/kernel/internal/system-clock';
import { monitorLoopDelay } from './loop-delay.js';

test('a blocked event loop shows as delay', async () => {
  const delay = monitorLoopDelay();
  try {
    await timers(3);
    const end = performance.now() + 200;
    while (performance.now() < end);
    await timers(3);
    expect(delay.p99Ms).toBeGreaterThan(100);
  } finally {
    delay.close();
  }
});

describe('on a simulated clock', () => {
  let now: number;
  let delay: ReturnType<typeof monitorLoopDelay>;
  beforeEach(() => {
    now = 0;
    jest.useFakeTimers();
    jest.spyOn(realTime, 'setInterval').mockImplementation(setInterval);
    jest.spyOn(realTime, 'clearInterval').mockImplementation(clearInterval);
    jest.spyOn(realTime, 'now').mockImplementation(() => now);
    delay = monitorLoopDelay();
  });
  afterEach(() => {
    delay.close();
    jest.restoreAllMocks();
    jest.useRealTimers();
  });

  function idle(ms: number): void {
    for (let passed = 0; passed < ms; passed += 10) {
      now += 10;
      jest.advanceTimersByTime(10);
    }
  }

  test.each([
    [3_000, 2_000],
    [60_000, 10_000],
    [400, 5_000],
    [50, 30],
  ])('stalls of %i ms with %i ms between them show at every reading, and add up', (stallMs, quietMs) => {
    for (let round = 1; round <= 20; round++) {
      now += stallMs;
      idle(quietMs);
      for (let reader = 0; reader < 2; reader++) expect(delay.p99Ms / stallMs).toBeCloseTo(1, 1);
      expect(delay.stalls).toEqual({ count: round, totalMs: round * stallMs });
    }
  });

  test('an idle process is sampled every 100 ms, and a busy one every 10 ms again', () => {
    const idleTime = performance.nodeTiming.idleTime + 1_000;
    jest.replaceProperty(performance, 'nodeTiming', { idleTime } as typeof performance.nodeTiming);
    const polls = jest.spyOn(backgroundClock, 'at').mockReturnValue(() => {});
    idle(1_000);
    expect([jest.getTimerCount(), polls.mock.calls.map(([time]) => time)]).toEqual([0, [1_100]]);
    now = 3_100;
    polls.mock.calls[0]![1]();
    expect([jest.getTimerCount(), delay.stalls]).toEqual([1, { count: 1, totalMs: 2_000 }]);
  });

  test('a stall shows before the timer has run, is counted once, and leaves the gauge after 30 s', () => {
    idle(14_000);
    now += 2_010;
    expect(delay.p99Ms).toBeGreaterThanOrEqual(2_000);
    idle(14_000);
    expect(delay.p99Ms).toBeGreaterThanOrEqual(2_000);
    idle(16_000);
    expect(delay.p99Ms).toBeLessThan(1);
    expect(delay.stalls).toEqual({ count: 1, totalMs: 2_000 });
  });
});

/** Until the monitor's own timer has run about so many times. */
async function timers(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setTimeout(resolve, 10));
}
