import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import type { SessionOptions } from '@synod/transport/client';
import { ReconnectingSession } from './reconnecting-session.js';
import { ServerHealth } from './server-health.js';

type Result = string | SynodError;

/** Sessions that do what the test says. */
function byHand() {
  const health = new ServerHealth();
  const opened: SessionOptions[] = [];
  const submitted: { readonly command: string; readonly done: (result: Result) => void; withdrawn: boolean }[] = [];
  const reconnecting = new ReconnectingSession<string, string>((options) => {
    opened.push(options);
    return {
      submit(command, done) {
        const item = { command, done, withdrawn: false };
        submitted.push(item);
        return { withdraw: () => (item.withdrawn = true) };
      },
      close: () => undefined,
    };
  }, health);
  return { health, opened, submitted, reconnecting };
}

test('opens on first use, and anew after it ended, the later the more often it could not', () => {
  const { health, opened, reconnecting } = byHand();
  expect(opened).toHaveLength(0);
  const delays: number[] = [];
  for (let i = 0; i < 5; i++) {
    reconnecting.submit('a', () => undefined);
    reconnecting.submit('b', () => undefined);
    expect(opened).toHaveLength(i + 1);
    delays.push(opened[i]!.delayMs!);
    opened[i]!.onEnd!();
    expect(health.isGood).toBe(false);
  }
  expect(delays.slice(0, 2)).toEqual([0, 0]);
  expect(delays[4]).toBeGreaterThan(delays[2]!);
});

test('is open between the word of the server and its end', () => {
  const { health, opened, reconnecting } = byHand();
  reconnecting.submit('a', () => undefined);
  health.failed(0);
  expect(reconnecting.isOpen).toBe(false);
  opened[0]!.onOpen!();
  expect([reconnecting.isOpen, health.isGood]).toEqual([true, true]);
  opened[0]!.onEnd!();
  expect(reconnecting.isOpen).toBe(false);
});

test('probes a server that failed, once a second, until it answers by itself', () => {
  const { health, submitted, reconnecting } = byHand();
  reconnecting.probe('p', 5_000);
  expect(submitted).toHaveLength(0);
  health.failed(0);
  for (const now of [1_000, 1_001, 2_000, 3_000]) reconnecting.probe('p', now);
  expect(submitted.map(({ withdrawn }) => withdrawn)).toEqual([true, true, false]);
  submitted[2]!.done(new SynodError('unavailable', 'the session ended', { definite: false }));
  expect(health.isGood).toBe(false);
  reconnecting.probe('p', 4_000);
  submitted[3]!.done(new SynodError('no_quorum', 'no majority'));
  expect(health.isGood).toBe(true);
});
