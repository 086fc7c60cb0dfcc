import { expect, test } from '@jest/globals';
import { toEvent } from '../node/watch-stream.js';
import { pb } from '../protocol/protocol.js';
import { definitions, keysPerSlice, sharedEvents } from './encoding.js';

test.each([3, keysPerSlice + 1])('an encoded watch response has all its %d events in its bytes alone', (length) => {
  const events = Array.from({ length }, (_, i) =>
    toEvent({ key: `k${i}`, value: 'v', create: 2, mod: 2, version: 1, lease: 0n }, undefined),
  );
  const response = { ...pb.WatchResponse.create(), watchId: 7n, events };

  const decoded = pb.WatchResponse.decode(definitions.watch.watch.responseSerialize(response));

  expect(decoded.watchId).toBe(7n);
  expect(decoded.events.map(({ kv }) => String(kv!.key))).toEqual(Array.from({ length }, (_, i) => `k${i}`));
  expect(response.events).toEqual([]);
});

const created = { key: 'k\xff', value: 'old', create: 2, mod: 2, version: 1, lease: 0n };
const rewritten = { ...created, value: 'new'.repeat(100_000), mod: 3, version: 2, lease: 9n };
const deleted = { ...created, value: '', create: 0, mod: 4, version: 0 };
const history = [
  [created, undefined],
  [rewritten, undefined],
  [rewritten, created],
  [deleted, rewritten],
] as const;

test('each watcher of a shared event gets the bytes of the plain event', () => {
  const responseOf = (eventOf: typeof toEvent) => ({
    ...pb.WatchResponse.create(),
    events: history.map(([change, previous]) => eventOf(change, previous)),
  });
  const expected = pb.WatchService.watch.responseSerialize(responseOf(toEvent));
  const shared = sharedEvents();

  const first = definitions.watch.watch.responseSerialize(responseOf(shared));
  const second = definitions.watch.watch.responseSerialize(responseOf(shared));

  expect(first.equals(expected)).toBe(true);
  expect(second.equals(expected)).toBe(true);
});

function buffersIn(value: unknown): Buffer[] {
  if (Buffer.isBuffer(value)) return [value];
  if (typeof value !== 'object' || value === null) return [];
  return Reflect.ownKeys(value).flatMap((key) => buffersIn(Reflect.get(value, key)));
}

test("a shared event keeps no block of Node's buffer pool alive", () => {
  const shared = sharedEvents();
  const events = history.map(([change, previous]) => shared(change, previous));

  const spareBytes = buffersIn(events).map(({ buffer, length }) => buffer.byteLength - length);

  expect(spareBytes).toEqual([0, 0, 0, 0]);
});
