import { expect, test } from '@jest/globals';
import { inPlaceMessageCodec, multiMessageCodec } from './encoding.js';
import type { Message } from './protocol.js';

const sender = { disk: 'disk', since: undefined, height: 1, ballot: { round: 1, server: 'S1' } };

test.each([
  ['data that fills its buffer is a view', inPlaceMessageCodec, 60_000, true],
  ['data that would keep a much larger buffer alive is copied', inPlaceMessageCodec, 20_000, false],
  ['the public codec always copies, because its caller may reuse the buffer', multiMessageCodec, 60_000, false],
])('%s', (_, codec, bytes, isView) => {
  const data = Buffer.alloc(bytes, 7);
  const encoded = multiMessageCodec.encode({ type: 'chunk', sender, id: 1, index: 0, data });
  const received = Buffer.alloc(65_536);
  received.set(encoded);
  const decoded = codec.decode(received.subarray(0, encoded.length)) as Extract<Message, { type: 'chunk' }>;
  expect([data.equals(decoded.data), decoded.data.buffer === received.buffer]).toEqual([true, isView]);
});
