import { expect, test } from '@jest/globals';
import { pack } from './framing.js';
import { defaultLinkLimits } from './link-limits.js';
import { Pacer } from './pacer.js';

const { frameBytes } = defaultLinkLimits;

/** A link of so many Mbit/s with an endless buffer. A ping is answered when all earlier data has crossed it. */
function setUp(mbit: number, canPing = true) {
  const link = { now: 0, busyUntil: 0, longestBacklogMs: 0, pings: 0, written: [] as unknown[] };
  const answers: { at: number; done: () => void }[] = [];
  const pacer = new Pacer(
    {
      write(packed, onWritten) {
        link.written.push(packed);
        link.busyUntil = Math.max(link.busyUntil, link.now) + packed.bytes / (mbit * 125);
        link.longestBacklogMs = Math.max(link.longestBacklogMs, link.busyUntil - link.now);
        if (onWritten) answers.unshift({ at: link.now, done: onWritten });
      },
      confirm(done) {
        link.pings++;
        answers.push({ at: canPing ? link.busyUntil + 1 : link.now, done: () => done(canPing) });
      },
    },
    defaultLinkLimits,
    () => link.now,
  );
  /** Sends a message, and lets time pass until no answer is left. Returns its fragments. */
  const send = (bytes: number) => {
    const fragments = pack([new Uint8Array(bytes)], frameBytes, 1);
    for (const packed of fragments) pacer.send(packed);
    for (let answer = answers.shift(); answer; answer = answers.shift()) {
      link.now = answer.at;
      answer.done();
    }
    return fragments;
  };
  return { link, send };
}

test.each([1, 2, 4, 8])(
  'at %i Mbit/s the backlog stays below the keepalive timeout, and the link stays busy',
  (mbit) => {
    const { link, send } = setUp(mbit);
    const fragments = send(10_000_000);
    expect(link.written).toHaveLength(fragments.length);
    expect(fragments.every((packed, i) => link.written[i] === packed)).toBe(true);
    expect(link.longestBacklogMs).toBeLessThan(defaultLinkLimits.keepaliveTimeoutMs);
    expect(link.busyUntil).toBeLessThan((1.01 * 10_000_000) / (mbit * 125));
  },
);

test('one ping shows that a link is fast, and nothing is held back afterwards', () => {
  const { link, send } = setUp(100);
  send(1_000_000);
  send(50_000_000);
  expect(link.pings).toBe(1);
  expect(link.longestBacklogMs).toBeGreaterThanOrEqual(4_000);
});

test('small messages need no ping', () => {
  const { link, send } = setUp(1);
  for (let i = 0; i < 50; i++) send(1_000);
  expect([link.written.length, link.pings]).toEqual([50, 0]);
});

test('a stream that cannot ping holds nothing back', () => {
  const { link, send } = setUp(1, false);
  const fragments = send(10_000_000);
  expect([link.written.length, link.pings]).toEqual([fragments.length, 1]);
});
