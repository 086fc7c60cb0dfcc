// The safety rules for storing snapshots, and for deleting what they replace.
import { createHash } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { ballot, LoneServer } from '../../test/lone-server.js';

/** A server with three blocks, which keeps none behind a snapshot. */
function setUp() {
  const s = new LoneServer({ tuning: { keptBlocks: 0 } });
  const heads = [1, 2, 3].map(() => {
    s.learn();
    return s.head;
  });
  const store = (text: string) => s.invoke({ type: 'store', data: Buffer.from(text) });
  const take = (text: string, height: number) => {
    store(text);
    s.invoke({ type: 'seal', head: heads[height - 1], reserved: 0 });
  };
  const read = (id = s.context.snapshots.current!.id) => Buffer.from(s.context.snapshots.chunk(id, 0) ?? []).toString();
  return { s, store, take, read };
}

test('a snapshot leaves the head and all later blocks as they are', () => {
  const { s, take } = setUp();
  take('state', 1);
  s.tick();
  s.restart();
  s.receive('S3', { type: 'fetch', from: 2 });
  s.receive('S3', { type: 'fetch', from: 1 });
  expect(s.sent('blocks')).toMatchObject([{ blocks: [{ height: 2 }, { height: 3 }] }]);
  expect(s.sent('offer')).toMatchObject([{ manifest: { head: { height: 1 } } }]);
});

test('an older snapshot does not replace the current one', () => {
  const { s, take, read } = setUp();
  take('newer', 3);
  take('older', 2);
  s.tick();
  expect(read()).toBe('newer');
});

test('the current snapshot survives a restart, and an unfinished one after it', () => {
  const { s, store, take, read } = setUp();
  take('current', 2);
  s.restart();
  store('unfinished');
  s.tick();
  expect(read()).toBe('current');
});

test('a snapshot holds nothing of one that was given up', () => {
  const { s, store, take, read } = setUp();
  store('given up');
  s.invoke({ type: 'seal', head: undefined, reserved: 0 });
  take('whole', 2);
  expect(read()).toBe('whole');
});

test('a snapshot of a peer replaces the log and the vote after it', () => {
  const { s } = setUp();
  s.receive('S2', { type: 'accept', ballot: ballot(1), block: s.nextBlock() });
  const [data, head] = [Buffer.from('state'), { ...s.head, height: 9 }];
  const checksum = createHash('sha256').update(data).digest('hex');
  s.receive('S2', { type: 'probe', at: 0 }, { height: 9 });
  s.receive('S2', { type: 'offer', manifest: { id: 1, head, chunks: 1, reserved: 0, bytes: 5, checksum } });
  s.receive('S2', { type: 'chunk', id: 1, index: 0, data });
  s.receive('S3', { type: 'fetch', from: 5 });
  s.receive('S3', { type: 'prepare', ballot: ballot(2, 'S3') });
  expect(s.sent('offer')).toMatchObject([{ manifest: { head } }]);
  expect(s.sent('promise')).toMatchObject([{ accepted: undefined, sender: { height: 9 } }]);
});

describe('a download whose pull gets no answer', () => {
  const probe = { type: 'probe', at: 0 } as const;
  const fromEmptyDisk = { disk: 'empty', since: undefined, height: 0 };

  /** A server that has asked S2 for the first chunk of a snapshot. */
  function download() {
    const { s } = setUp();
    const manifest = { id: 1, head: { ...s.head, height: 9 }, chunks: 2, reserved: 0, bytes: 10, checksum: '' };
    s.receive('S2', probe, { height: 9 });
    s.receive('S2', { type: 'offer', manifest }, { height: 9 });
    /** Lets the pull time out while S3 is at this height, and returns the requests that follow. */
    const requestsAfterTimeout = (height: number) => {
      s.receive('S3', probe, { height });
      s.tick(1.5 * s.context.timeoutMs);
      s.receive('S3', probe, { height });
      return [...s.sent('pull').slice(1), ...s.sent('fetch').slice(1)].map(({ type, to }) => `${type} ${to}`);
    };
    return { s, requestsAfterTimeout };
  }

  test('moves to another peer after one timeout, if its source has returned on an empty disk', () => {
    const { s, requestsAfterTimeout } = download();
    s.reconnect('S2');
    s.receive('S2', probe, fromEmptyDisk);
    expect(requestsAfterTimeout(9)).toEqual(['fetch S3']);
  });

  test('keeps its source if no other peer is ahead', () => {
    const { s, requestsAfterTimeout } = download();
    s.reconnect('S2');
    s.receive('S2', probe, fromEmptyDisk);
    expect(requestsAfterTimeout(s.head.height)).toEqual(['pull S2']);
  });

  test('keeps a source that has only reconnected', () => {
    const { s, requestsAfterTimeout } = download();
    s.reconnect('S2');
    expect(requestsAfterTimeout(9)).toEqual(['pull S2']);
  });

  test('keeps a source that may still be running beside an empty disk', () => {
    const { s, requestsAfterTimeout } = download();
    s.receive('S2', probe, fromEmptyDisk);
    expect(requestsAfterTimeout(9)).toEqual(['pull S2']);
  });
});
