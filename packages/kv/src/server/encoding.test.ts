import { expect, test } from '@jest/globals';
import { toEvent } from '../node/watch-stream.js';
import { pb } from '../protocol/protocol.js';
import { definitions, keysPerSlice } from './encoding.js';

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
