// The safety rules of Multi-Paxos for an acceptor, a candidate and a leader.
import { describe, expect, test } from '@jest/globals';
import type { Ballot } from '@synod/paxos';
import type { Batch } from '@synod/paxos/multi';
import { ballot, batch, LoneServer } from '../../test/lone-server.js';

const prepare = (s: LoneServer, round: number) => s.receive('S3', { type: 'prepare', ballot: ballot(round, 'S3') });
const forward = (s: LoneServer, fields: Partial<Batch> = {}, since = 0) =>
  s.receive('S2', { type: 'forward', batch: batch('a', fields), since, previous: 0 });
const proposed = (s: LoneServer) => s.sent('accept').flatMap(({ to, block }) => (to === 'S2' ? [block] : []));

/** Votes for a new block of S2's, and returns it. */
function accept(s: LoneServer, round: number, block = s.nextBlock({ ballot: ballot(round) })) {
  s.receive('S2', { type: 'accept', ballot: ballot(round), block });
  return block;
}

describe('an acceptor', () => {
  test('refuses a prepare, a proposal and a heartbeat below its promise', () => {
    const s = new LoneServer();
    prepare(s, 5);
    prepare(s, 4);
    accept(s, 4);
    s.follow(4);
    expect([s.sent('promise').length, s.sent('accepted'), s.sent('ack')]).toEqual([1, [], []]);
    expect(s.sent('nack')).toMatchObject(Array(3).fill({ promised: ballot(5, 'S3') }));
  });

  test('has its promise on disk when it sends it', () => {
    const s = new LoneServer();
    prepare(s, 5);
    s.restart();
    accept(s, 4);
    expect(s.sent('accepted')).toEqual([]);
  });

  test('promises nothing below a ballot that it has voted in', () => {
    const s = new LoneServer();
    accept(s, 5);
    prepare(s, 4);
    expect([s.sent('accepted').length, s.sent('promise')]).toEqual([1, []]);
  });

  test('reports its last vote with the ballot of that vote, also after a restart', () => {
    const s = new LoneServer();
    accept(s, 1);
    s.receive('S2', { type: 'prepare', ballot: ballot(3) });
    const block = accept(s, 3, s.nextBlock({ ballot: ballot(2, 'S3') }));
    s.restart();
    prepare(s, 4);
    expect(s.sent('promise')).toMatchObject([{ accepted: { ballot: ballot(3), block } }]);
  });

  test('votes only for the height after its last committed block', () => {
    const s = new LoneServer();
    const committed = s.learn();
    accept(s, 2, { ...committed, ballot: ballot(2) });
    accept(s, 2, s.nextBlock({ height: 3 }));
    expect(s.sent('accepted')).toEqual([]);
  });

  test('stores each block of one leader, and commits it only when a peer has committed that height', () => {
    const s = new LoneServer();
    accept(s, 1);
    s.receive('S2', { type: 'heartbeat', ballot: ballot(1), round: 0 }, { height: 1, ballot: ballot(1) });
    const block = accept(s, 1);
    s.follow();
    expect(s.head.height).toBe(1);
    s.restart();
    prepare(s, 2);
    expect(s.sent('promise')).toMatchObject([{ accepted: { block } }]);
  });

  test('replaces the block that it has voted for when another one is chosen', () => {
    const s = new LoneServer();
    accept(s, 1);
    const chosen = s.learn({ ballot: ballot(2, 'S3') });
    s.tick();
    s.restart();
    s.receive('S3', { type: 'fetch', from: 1 });
    expect(s.sent('blocks')).toMatchObject([{ blocks: [chosen] }]);
  });

  test('stops rather than store a block that follows another history', () => {
    const s = new LoneServer();
    s.learn();
    expect(() => s.learn({ previous: ballot(7) })).toThrow(/does not continue the log.*The logs have forked/);
  });

  test('serves exactly its committed blocks, and takes a block that arrives twice once', () => {
    const s = new LoneServer();
    const blocks = Array.from({ length: 20 }, () => s.learn());
    s.receive('S2', { type: 'blocks', blocks });
    accept(s, 1);
    s.receive('S3', { type: 'fetch', from: 1 });
    expect(s.sent('blocks')).toMatchObject([{ blocks }]);
  });
});

describe('a candidate', () => {
  const promise = (s: LoneServer, from: string, own: Ballot, vote?: Ballot, block = s.nextBlock({ ballot: vote })) =>
    s.receive(from, { type: 'promise', ballot: own, accepted: vote && { ballot: vote, block } });

  test('never prepares a ballot twice, even across a restart', () => {
    const s = new LoneServer();
    const first = s.campaign();
    s.restart();
    expect(s.campaign().round).toBeGreaterThan(first.round);
  });

  test.each([4, 5])('of %i servers leads only when a majority has promised its current ballot', (servers) => {
    const s = new LoneServer({ servers });
    const [earlier, own] = [s.campaign(), s.campaign()];
    promise(s, 'S2', own);
    promise(s, 'S2', own);
    promise(s, 'S3', earlier);
    expect(s.sent('heartbeat')).toEqual([]);
    promise(s, 'S3', own);
    expect(s.replica.status().leader).toBe('S1');
  });

  test('proposes the block of its own vote again, unchanged', () => {
    const s = new LoneServer();
    const block = accept(s, 1);
    s.lead();
    expect(proposed(s)).toEqual([block]);
  });

  test('compares the ballots of the votes, and not those of the blocks', () => {
    const s = new LoneServer();
    const older = s.nextBlock({ ballot: ballot(1, 'S3') });
    accept(s, 2);
    prepare(s, 3);
    promise(s, 'S2', s.campaign(), ballot(3, 'S3'), older);
    expect(proposed(s)).toEqual([older]);
  });

  test('ignores a vote for a height that it has committed', () => {
    const s = new LoneServer();
    const committed = s.learn();
    const block = accept(s, 1);
    prepare(s, 3);
    promise(s, 'S2', s.campaign(), ballot(3, 'S3'), committed);
    expect(proposed(s)).toEqual([block]);
  });

  test('prepares again if it learns of a new membership', () => {
    const s = new LoneServer();
    const own = s.campaign();
    s.learn({ members: s.membersWith('S4', { since: 1 }) });
    expect(s.sent('prepare').at(-1)).toMatchObject({ to: 'S4', ballot: { round: own.round + 1 } });
  });
});

describe('a leader', () => {
  test('commits only when a majority has voted for this block in this ballot', () => {
    const s = new LoneServer({ servers: 5 });
    s.learn();
    const [earlier, own] = [s.lead(), s.lead()];
    forward(s);
    s.receive('S2', { type: 'accepted', ballot: own, height: 2 });
    s.receive('S2', { type: 'accepted', ballot: own, height: 2 });
    s.receive('S3', { type: 'accepted', ballot: own, height: 1 });
    s.receive('S4', { type: 'accepted', ballot: earlier, height: 2 });
    expect(s.head.height).toBe(1);
    s.receive('S5', { type: 'accepted', ballot: own, height: 2 });
    expect(s.head.height).toBe(2);
  });

  test('commits nothing alone when its peers have fallen silent', () => {
    const s = new LoneServer();
    s.lead();
    s.now += 60_000;
    s.invoke({ type: 'append', ticket: 1, ...batch('a') });
    expect([s.context.log.accepted?.block.height, s.head.height]).toEqual([1, 0]);
  });

  test('proposes one block for a height', () => {
    const s = new LoneServer();
    s.lead();
    forward(s);
    forward(s, { sequence: 2 });
    s.invoke({ type: 'sync' });
    expect(proposed(s)).toHaveLength(1);
  });

  test('continues the index and the time of the log, even if its clock is behind', () => {
    const s = new LoneServer();
    s.learn({ time: 1e12, batches: [batch('a b c', { origin: 'S3' })] });
    s.lead();
    forward(s);
    expect(proposed(s)).toMatchObject([{ index: 3, time: 1e12 }]);
  });

  test('takes one of two copies of a batch that arrive together', () => {
    const s = new LoneServer();
    s.lead();
    s.inOneTurn(() => {
      forward(s);
      forward(s);
    });
    expect(proposed(s)).toMatchObject([{ batches: [{ sequence: 1 }] }]);
  });

  test('does not let a notice take the room of commands in a block', () => {
    const s = new LoneServer({ tuning: { blockBytes: 1 } });
    s.lead();
    s.inOneTurn(() => {
      forward(s, { count: 0 });
      forward(s, { sequence: 2 });
      forward(s, { sequence: 3 });
    });
    expect(proposed(s)).toMatchObject([{ batches: [{ sequence: 1 }, { sequence: 2 }] }]);
  });

  test('keeps a batch that has overtaken its predecessor, and proposes both in their order', () => {
    const s = new LoneServer();
    s.lead();
    s.receive('S2', { type: 'forward', batch: batch('b', { sequence: 2 }), since: 0, previous: 1 });
    expect(proposed(s)).toEqual([]);
    forward(s);
    expect(proposed(s)).toMatchObject([{ batches: [{ sequence: 1 }, { sequence: 2 }] }]);
  });

  test('drops a committed batch after a change of membership and after a restart of its origin', () => {
    const s = new LoneServer();
    s.learn({ batches: [batch('a')] });
    s.learn({ batches: [batch('b', { session: 2 })] });
    s.learn({ members: s.membersWith('S4', { role: 'learner', since: 3 }) });
    s.learn();
    s.lead();
    s.inOneTurn(() => {
      forward(s);
      forward(s, { session: 2 });
      forward(s, { session: 2, sequence: 2 });
    });
    expect(proposed(s)).toMatchObject([{ batches: [{ session: 2, sequence: 2 }] }]);
  });

  test('drops the batches of a replaced disk, and takes those of its successor from the first', () => {
    const s = new LoneServer();
    s.learn({ batches: [batch('a', { session: 2 })] });
    s.learn({ members: s.membersWith('S2', { disk: 'new', since: 2 }) });
    s.learn();
    s.lead();
    s.inOneTurn(() => {
      forward(s, { session: 2 });
      forward(s, { session: 1 }, 2);
    });
    expect(proposed(s)).toMatchObject([{ batches: [{ session: 1 }] }]);
  });
});

describe('a read', () => {
  const confirm = (s: LoneServer, from: string, fields = {}) => {
    const { ballot, round } = s.sent('heartbeat').at(-1)!;
    s.receive(from, { type: 'ack', ballot, round, delayMs: 0, ...fields });
  };

  test('waits until a majority has confirmed this ballot after the read began', () => {
    const s = new LoneServer({ servers: 5 });
    const earlier = s.lead();
    s.lead();
    const { round } = s.sent('heartbeat').at(-1)!;
    const read = s.invoke({ type: 'sync' });
    confirm(s, 'S2');
    confirm(s, 'S3', { round });
    confirm(s, 'S4', { ballot: earlier });
    expect(read.result).toBeUndefined();
    confirm(s, 'S5');
    expect(read.result).toEqual({ type: 'done', height: 0 });
  });

  test('is not answered by a leader that has promised a higher ballot', () => {
    const s = new LoneServer();
    s.lead();
    const read = s.invoke({ type: 'sync' });
    prepare(s, 9);
    confirm(s, 'S2');
    expect(read.result).toBeUndefined();
  });

  test('is not answered on the confirmation of a membership that has ended', () => {
    const s = new LoneServer();
    accept(s, 1, s.nextBlock({ members: s.membersWith('S4', { since: 1 }) }));
    const own = s.lead();
    const read = s.invoke({ type: 'sync' });
    confirm(s, 'S2');
    s.receive('S2', { type: 'accepted', ballot: own, height: 1 });
    expect([s.head.height, read.result]).toEqual([1, undefined]);
  });

  test('at a follower is not served by the answer to an earlier request', () => {
    const s = new LoneServer();
    s.follow();
    const [first, second] = [s.invoke({ type: 'sync' }), s.invoke({ type: 'sync' })];
    s.receive('S3', { type: 'sync', id: 1 });
    const [a, b] = s.sent('sync');
    s.receive('S2', { type: 'synced', id: a!.id, height: 7 });
    expect([first.result, second.result]).toEqual([{ type: 'done', height: 7 }, undefined]);
    s.receive('S2', { type: 'synced', id: b!.id, height: 8 });
    expect([second.result, s.sent('synced')]).toEqual([{ type: 'done', height: 8 }, []]);
  });

  test('at a follower is not served by an answer to an earlier process', () => {
    const s = new LoneServer();
    const ids: number[] = [];
    for (let start = 0; start < 8; start++) {
      s.restart();
      s.follow();
      const read = s.invoke({ type: 'sync' });
      for (const id of ids) s.receive('S2', { type: 'synced', id, height: 0 });
      expect(read.result).toBeUndefined();
      ids.push(s.sent('sync')[0]!.id);
    }
  });
});

describe('a server that appends', () => {
  test('numbers its batches in a new session at each start', () => {
    const s = new LoneServer();
    const sessions = [1, 2, 3].map(() => {
      s.restart();
      s.follow();
      s.invoke({ type: 'append', ticket: 1, ...batch('a') });
      return s.sent('forward')[0]!.batch.session;
    });
    expect(sessions).toEqual([2, 3, 4]);
  });

  test('names the predecessor of a batch, and answers only when that very batch is committed', () => {
    const s = new LoneServer();
    s.restart();
    s.follow();
    const appends = [1, 2].map((ticket) => s.invoke({ type: 'append', ticket, ...batch('a') }));
    expect(s.sent('forward').map(({ previous }) => previous)).toEqual([0, 1]);
    s.learn({ batches: [batch('before the restart', { origin: 'S1', session: 1, sequence: 2 })] });
    expect(appends).toEqual([{}, {}]);
    s.learn({ batches: [s.sent('forward')[0]!.batch] });
    expect(appends).toEqual([{ result: { type: 'done', height: 2 } }, {}]);
  });
});

test('a large promise is repeated only after the candidate has answered a probe that followed it', () => {
  const s = new LoneServer();
  const block = s.nextBlock({ batches: [batch('x'.repeat(100_000))] });
  s.receive('S2', { type: 'accept', ballot: ballot(1), block });
  const promisesAfterPrepare = () => {
    s.receive('S3', { type: 'prepare', ballot: ballot(2, 'S3') });
    return s.sent('promise').length;
  };
  const answer = (at: number) =>
    s.receive('S3', { type: 'stance', at, willing: false, promised: ballot(2, 'S3'), leader: undefined });
  s.tick(100);
  expect(promisesAfterPrepare()).toBe(1);
  s.tick(60_000);
  answer(100);
  expect(promisesAfterPrepare()).toBe(1);
  answer(s.sent('probe').at(-1)!.at);
  expect(promisesAfterPrepare()).toBe(2);
});

test('forwarded batches and parts of messages keep a leader in office, but confirm no read and commit nothing', () => {
  let partialBytes = 0;
  const s = new LoneServer({ partialBytesFrom: (peer) => (peer === 'S3' ? partialBytes++ : 0) });
  s.lead();
  const read = s.invoke({ type: 'sync' });
  for (let sequence = 1; sequence <= 50; sequence++) {
    s.receive('S2', { type: 'forward', batch: batch('a', { sequence }), since: 0, previous: 0 });
    s.tick();
  }
  expect(s.sent('heartbeat').length).toBeGreaterThan(100);
  expect([read.result, s.head.height]).toEqual([undefined, 0]);
});

test('parts of a message alone keep a leader in office, until they stop', () => {
  let partialBytes = 0;
  const s = new LoneServer({ partialBytesFrom: (peer) => (peer === 'S3' ? partialBytes : 0) });
  s.lead();
  const heartbeatsIn = (ticks: number, growth: number) => {
    const before = s.sent('heartbeat').length;
    for (let tick = 0; tick < ticks; tick++) {
      partialBytes += growth;
      s.tick();
    }
    return (s.sent('heartbeat').length - before) / 2;
  };
  expect(heartbeatsIn(50, 1)).toBe(50);
  expect(heartbeatsIn(50, 0)).toBeLessThan(13);
});
