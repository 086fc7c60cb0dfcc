import type { ServerHttp2Stream } from 'node:http2';
import { PassThrough } from 'node:stream';
import { expect, test } from '@jest/globals';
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
