// The checks that stop a server of Multi-Paxos before it stores or serves a corrupt log, and the cases that must not.
import { createHash } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import type { Head } from '@synod/paxos/multi';
import { ballot, batch, LoneServer } from '../../test/lone-server.js';

/** A server with one block, which has recorded the disks of S2 and S3. */
function setUp() {
  const s = new LoneServer();
  for (const peer of ['S2', 'S3']) s.receive(peer, { type: 'introduce', founders: 'S1 S2 S3' });
  s.learn({ time: 500, batches: [batch('a b')] });
  return s;
}

const probe = { type: 'probe', at: 0 } as const;

describe('another block at the same height', () => {
  test('stops the server if an initial member holds it', () => {
    const s = setUp();
    expect(() => s.receive('S3', probe, { ballot: ballot(2, 'S3') })).toThrow(
      'invariant broken: S3 holds another block at height 1: (2, S3), ours (1, S2)',
    );
  });

  test('stops the server if a member that joined later holds it', () => {
    const s = setUp();
    s.learn({ members: s.membersWith('S4', { since: 2 }) });
    expect(() => s.receive('S4', probe, { ballot: ballot(2, 'S4') })).toThrow('S4 holds another block at height 2');
  });

  test.each([
    ['a server that is no member', 'S9', { since: 7 }],
    ["an unknown disk that claims to be an initial member's", 'S3', { disk: 'other' }],
    ["a new disk under a member's id", 'S3', { disk: 'other', since: undefined }],
  ])('does not stop the server if %s holds it', (_, from, sender) => {
    const s = setUp();
    expect(() => s.receive(from, probe, { ...sender, ballot: ballot(2, 'S3') })).not.toThrow();
  });
});

describe('a second proposal of a ballot for a height', () => {
  test.each([
    ['another first ballot', { ballot: ballot(0) }],
    ['another time', { time: 501 }],
    ['other batches', { batches: [batch('c', { sequence: 2 })] }],
  ])('stops the server if its block has %s', (_, fields) => {
    const s = setUp();
    s.receive('S2', { type: 'accept', ballot: ballot(1), block: s.nextBlock() });
    expect(() => s.receive('S2', { type: 'accept', ballot: ballot(1), block: s.nextBlock(fields) })).toThrow(
      'S2 proposes two blocks for height 2 under ballot (1, S2)',
    );
  });

  test('is confirmed again if it repeats the block', () => {
    const s = setUp();
    s.receive('S2', { type: 'accept', ballot: ballot(1), block: s.nextBlock() });
    s.receive('S2', { type: 'accept', ballot: ballot(1), block: s.nextBlock() });
    expect(s.sent('accepted')).toHaveLength(2);
  });
});

test.each([
  ['skips an index', { index: 3 }, 'block 2 counts 3 earlier commands, but the log has 2'],
  ['repeats an index', { index: 1 }, 'block 2 counts 1 earlier commands, but the log has 2'],
  ['goes back in time', { time: 499 }, 'block 2 is dated before the block below it'],
])('a block that %s stops the server before it is committed', (_, fields, message) => {
  const s = setUp();
  expect(() => s.learn(fields)).toThrow(message);
  expect(s.head.height).toBe(1);
});

describe("a peer's snapshot", () => {
  function install(s: LoneServer, fields: Partial<Head>) {
    const data = Buffer.from('state');
    const head = { ...s.head, height: 9, ...fields };
    const checksum = createHash('sha256').update(data).digest('hex');
    s.receive('S2', probe, { height: 9 });
    s.receive('S2', { type: 'offer', manifest: { id: 1, head, chunks: 1, reserved: 0, bytes: 5, checksum } });
    s.receive('S2', { type: 'chunk', id: 1, index: 0, data });
  }

  test('stops the server if it has fewer commands than the log', () => {
    expect(() => install(setUp(), { index: 1 })).toThrow('a snapshot includes every command');
  });

  test('stops the server if it has an earlier membership than the log', () => {
    const s = setUp();
    const { config } = s.head;
    s.learn({ members: s.membersWith('S4', { since: 2 }) });
    expect(() => install(s, { config })).toThrow('a snapshot has an earlier membership than the log');
  });
});

test.each([
  ['the current snapshot', { snapshot: 1, from: 0, to: 0 }, 'the current snapshot is never deleted'],
  ['a block above it', { snapshot: 0, from: 2, to: 2 }, 'block 2 is deleted only if a snapshot includes it'],
])('a record that marks %s for deletion stops the server', (_, range, message) => {
  const s = setUp();
  s.invoke({ type: 'store', data: Buffer.from('state') });
  s.invoke({ type: 'seal', head: s.head, reserved: 0 });
  s.learn();
  const { snapshots } = s.context;
  const { current } = snapshots;
  snapshots.recover({ type: 'snapshots', current, lastId: 1, first: 1, garbage: [range], drafts: [] });
  expect(() => s.tick()).toThrow(message);
});

describe('an answer to a heartbeat that the leader has not sent', () => {
  const ackOf = (s: LoneServer) => ({ type: 'ack', ballot: s.lead(), round: 1_000, delayMs: 0 }) as const;

  test('stops the leader if a member sends it', () => {
    const s = setUp();
    expect(() => s.receive('S2', ackOf(s))).toThrow('S2 answers only heartbeats that this leader has sent');
  });

  test('is ignored if it comes from no member, or is for another ballot', () => {
    const s = setUp();
    const ack = ackOf(s);
    expect(() => s.receive('S9', ack, { since: 7 })).not.toThrow();
    expect(() => s.receive('S2', { ...ack, ballot: ballot(0, 'S1') })).not.toThrow();
  });
});
