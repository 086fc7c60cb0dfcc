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

describe("a download whose source's id is used by an empty disk", () => {
  const probe = { type: 'probe', at: 0 } as const;
  const fromEmptyDisk = { disk: 'empty', since: undefined, height: 0 };

  /** A server that has asked S2 for the first chunk of a snapshot, and has then heard from the empty disk. */
  function download() {
    const { s } = setUp();
    const manifest = { id: 1, head: { ...s.head, height: 9 }, chunks: 2, reserved: 0, bytes: 10, checksum: '' };
    s.receive('S2', probe, { height: 9 });
    s.receive('S2', { type: 'offer', manifest }, { height: 9 });
    s.receive('S2', probe, fromEmptyDisk);
    const requests = () => [...s.sent('pull'), ...s.sent('fetch').slice(1)].map(({ type, to }) => `${type} ${to}`);
    const timeOut = () => s.tick(1.5 * s.context.timeoutMs);
    return { s, requests, timeOut };
  }

  test('moves to another peer after one timeout', () => {
    const { s, requests, timeOut } = download();
    s.receive('S3', probe, { height: 9 });
    expect(requests()).toEqual(['pull S2']);
    timeOut();
    s.receive('S3', probe, { height: 9 });
    expect(requests()).toEqual(['pull S2', 'fetch S3']);
  });

  test('goes on waiting if no other peer is ahead', () => {
    const { s, requests, timeOut } = download();
    s.receive('S3', probe);
    timeOut();
    expect(requests()).toEqual(['pull S2', 'pull S2']);
  });

  test('goes on while the source still answers', () => {
    const { s, requests, timeOut } = download();
    s.receive('S3', probe, { height: 9 });
    s.receive('S2', { type: 'chunk', id: 1, index: 0, data: Buffer.from('first') }, { height: 9 });
    timeOut();
    expect(s.sent('pull').map(({ index }) => index)).toEqual([0, 1, 1]);
    expect(requests()).not.toContain('fetch S3');
  });
});
