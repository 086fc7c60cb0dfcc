import { expect, test } from '@jest/globals';
import { Liveness } from './liveness.js';

const hour = 3_600_000;

/** Two nodes exchange heartbeats, which take this long in each direction. */
function errorInHours(peerAheadMs: number, delayMs: number): number {
  const liveness = new Liveness();
  const time = Date.now() + peerAheadMs - delayMs;
  liveness.heard({ hears: true, serving: true, time, leadMs: -peerAheadMs - delayMs });
  return Math.round(liveness.ownClockErrorMs! / hour) + 0;
}

test('heartbeats show a wrong clock in either direction, and a slow link is not taken for one', () => {
  expect([errorInHours(2 * hour, 5), errorInHours(-2 * hour, 5), errorInHours(0, 2 * hour)]).toEqual([-2, 2, 0]);
});

test('nothing is known of the clock of a peer of 0.4.0', () => {
  const liveness = new Liveness();
  liveness.heard({ hears: true, serving: true });
  expect(liveness.ownClockErrorMs).toBeUndefined();
});
