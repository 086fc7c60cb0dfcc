import type { ServerHttp2Stream } from 'node:http2';
import { PassThrough } from 'node:stream';
import { expect, test } from '@jest/globals';
import { grpcMessage } from '../testing/raw-streams.js';
import { GuardedCall } from './guarded-call.js';

test('the stream of a call that is over leads to nothing of it, and takes an error that comes late', () => {
  const stream = new PassThrough();
  stream.on('removeListener', () => {});
  const call = new GuardedCall(stream as unknown as ServerHttp2Stream, () => {});
  stream.on('end', () => {});
  call.release();
  expect(stream.eventNames()).toEqual(['error']);
  expect(stream.emit('error', new Error('late'))).toBe(true);
});

test('a paused call counts what has arrived for it, until that is read', () => {
  const stream = new PassThrough().pause();
  let counted = 0;
  const call = new GuardedCall(stream as unknown as ServerHttp2Stream, ({ unfinished }, before) => {
    counted += unfinished - before;
  });
  call.countReceiveBuffer();
  call.setPaused(true);
  expect(counted).toBe(0);
  const message = grpcMessage(Buffer.alloc(95));
  stream.push(message);
  expect(counted).toBe(100);
  // Small pieces take more memory than their bytes.
  for (let piece = 1; piece < 1_000; piece++) stream.push(message);
  expect(counted).toBeGreaterThan(300_000);
  call.setPaused(false);
  // From Node 26 on, a read without a size returns only the first chunk.
  stream.read(stream.readableLength);
  expect(counted).toBe(0);
});
