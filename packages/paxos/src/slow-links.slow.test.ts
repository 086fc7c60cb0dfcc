// Links that carry everything, but slowly: long logs and blocks take longer than a round waits for answers at first.
import { describe, expect, test } from '@jest/globals';
import { makeBlock } from './block.js';
import { paxosKeys } from './encoding/records.js';
import { defaultTiming } from './options.js';
import { RoundTimeout } from './proposer/round-timeout.js';
import { Cluster } from '../test/cluster.js';
import { LoneServer } from '../test/lone-server.js';
import { textCodec } from '../test/text-codec.js';
import type { PaxosMessage } from './messages.js';

const members = ['S1', 'S2', 'S3', 'S4', 'S5'];

function entriesIn(message: PaxosMessage<string>): number {
  if (message.type === 'promise') return (message.accepted?.block.entries ?? message.log).length;
  return message.type === 'accept' ? message.block.entries.length : 0;
}

test('a block that travels for longer than a round waits at first is committed, and later ones are not delayed', () => {
  // Three logs of 600 make a block that takes 3.6 seconds to each server.
  const cluster = new Cluster({ seed: 1, servers: 3, transitMs: (message) => 2 * entriesIn(message) });
  for (const server of cluster.servers) for (let i = 0; i < 600; i++) cluster.append(server);
  cluster.simulation.run({ for: 60_000 });
  expect(Math.max(...cluster.chain('S1').map(({ entries }) => entries.length))).toBeGreaterThan(1_000);
  for (let i = 0; i < 20; i++) cluster.ask('S1', { type: 'append', value: `later ${i}` });
  const before = cluster.simulation.now;
  expect(cluster.ask('S1', { type: 'append', value: 'last' })).toMatchObject({ type: 'appended' });
  expect(cluster.simulation.now - before).toBeLessThan(100);
  cluster.settle(10_000);
});

test('the first large block crosses each link once at 20 Mbit/s', () => {
  const value = 'x'.repeat(900_000);
  const copies: string[] = [];
  const transitMs = (message: PaxosMessage<string>): number => {
    if (entriesIn(message) === 0) return 0;
    copies.push(message.type);
    return value.length / 2_500;
  };
  const cluster = new Cluster({ seed: 1, servers: 3, transitMs });
  cluster.simulation.run({ for: 1_000 });
  cluster.ask('S1', { type: 'append', value });
  expect(copies).toEqual(['accept', 'accept']);
});

describe('a large promise', () => {
  function setUp() {
    const server = new LoneServer(members);
    server.link('S2');
    server.append('x'.repeat(900_000));
    const promisesAfter = (ms: number, round = 1): number => {
      server.wait(ms);
      server.deliver('S2', { type: 'prepare', ballot: { round, server: 'S2' }, height: 1 });
      return server.take('promise').length;
    };
    return { server, promisesAfter };
  }

  test('is not sent again, not even for a new ballot, until the proposer has answered the poll behind it', () => {
    const { server, promisesAfter } = setUp();
    expect([promisesAfter(0), promisesAfter(200), promisesAfter(5_000, 2)]).toEqual([1, 0, 0]);
    const { message } = server.take('status').find(({ message }) => message.poll !== undefined)!;
    server.deliver('S2', { ...message, poll: undefined, answer: { poll: message.poll!, hasAccepted: false } });
    expect(promisesAfter(0, 2)).toBe(1);
  });

  test('is sent again to a proposer that answers no polls, once it has had time to cross a link of 1 Mbit/s', () => {
    const { promisesAfter } = setUp();
    expect([promisesAfter(0), promisesAfter(7_200), promisesAfter(2_000)]).toEqual([1, 0, 1]);
  });

  test('is sent again at once over a new connection', () => {
    const { server, promisesAfter } = setUp();
    promisesAfter(0);
    server.link('S2', false);
    server.link('S2');
    expect(promisesAfter(0)).toBe(1);
  });

  test("gives the proposer's round as much more time as the promise took", () => {
    const { server, promisesAfter } = setUp();
    promisesAfter(0);
    const { message } = server.take('status').find(({ message }) => message.poll !== undefined)!;
    server.wait(3_000);
    server.deliver('S2', { ...message, poll: undefined, answer: { poll: message.poll!, hasAccepted: false } });
    promisesAfter(0, 2);
    server.want();
    server.wait(6_000);
    expect(server.take('prepare')).toEqual([]);
  });
});

describe('a round that was overtaken while its message was in transit', () => {
  const ballot = { round: 1, server: 'S2' };

  function commitByS2(server: LoneServer, height: number): void {
    const round = { ballot: { round: 10 + height, server: 'S2' }, height };
    const entries = [{ owner: 'S2', sequence: height, value: 'small' }];
    const block = makeBlock({ ...round, previous: server.consensus.hash, entries }, textCodec);
    server.deliver('S2', { type: 'accept', ...round, block });
    server.deliver('S2', { type: 'commit', ...round, hash: block.hash, next: undefined, survey: undefined });
  }

  /** Returns how long S1 waits for the next round of S2, after a promise of that many bytes has come 7 s late. */
  function waitAfter(bytes: number, isOvertaken: boolean, blocksSince = 0): number {
    const server = new LoneServer(members);
    server.link('S2');
    server.deliver('S2', { type: 'prepare', ballot, height: 1 });
    if (isOvertaken) server.deliver('S3', { type: 'prepare', ballot: { round: 2, server: 'S3' }, height: 1 });
    server.wait(7_000);
    const log = [{ owner: 'S2', sequence: 1, value: 'x'.repeat(bytes) }];
    const promise = { type: 'promise', ballot, height: 1, accepted: undefined, log, more: false } as const;
    server.deliver('S2', { ...promise, wants: false, asked: 0 });
    for (let height = 1; height <= blocksSince; height++) commitByS2(server, height);
    server.deliver('S2', { type: 'prepare', ballot: { round: 100, server: 'S2' }, height: blocksSince + 1 });
    const began = server.now;
    server.want();
    while (server.take('prepare').length === 0 && server.now < began + 60_000) server.wait(100);
    return server.now - began;
  }

  test('gets the time of that message at its next try', () => {
    expect(waitAfter(900_000, true)).toBeGreaterThan(14_000);
  });

  test('loses that time again with the blocks that other servers commit', () => {
    expect(waitAfter(900_000, true, 10)).toBeLessThan(1_500);
  });

  test('gets no more time if the message was small, and neither does a round that was not overtaken', () => {
    expect(waitAfter(100, true)).toBeLessThan(1_500);
    expect(waitAfter(900_000, false)).toBeLessThan(1_500);
  });
});

describe('while a long message arrives', () => {
  /** Lets time pass, in which a part arrives from S2 every quarter of a second. */
  function receiveParts(server: LoneServer, forMs: number): void {
    for (let ms = 0; ms < forMs; ms += 250) {
      server.partialBytes.set('S2', (server.partialBytes.get('S2') ?? 0) + (256 << 10));
      server.wait(250);
    }
  }

  test('from a peer that owes its promise, the round does not fail, until the message stops growing', () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    server.link('S2');
    server.want();
    receiveParts(server, 10_000);
    expect(server.ends).toEqual([]);
    server.wait(6_000);
    expect(server.ends).toEqual([{ kind: 'no-quorum' }]);
  });

  test('from a rival, no higher ballot interrupts its round', () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    server.link('S2');
    server.deliver('S2', { type: 'prepare', ballot: { round: 1, server: 'S2' }, height: 1 });
    server.want();
    receiveParts(server, 10_000);
    expect([server.take('prepare'), server.ends]).toEqual([[], []]);
    server.wait(5_000);
    expect(server.take('prepare')).not.toEqual([]);
  });

  test('from the peer that was asked for blocks, no other peer is asked', () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    const ahead = { type: 'status', ballot: { round: 1, server: 'S2' }, height: 2, hash: 'f' } as const;
    server.deliver('S2', ahead);
    receiveParts(server, 10_000);
    server.deliver('S3', ahead);
    expect(server.take('fetch').map(({ to }) => to)).toEqual(['S2']);
  });
});

describe.each([
  ['pages', {}, 'blocks'],
  ['a snapshot, and the skipped blocks', { snapshotEntries: 0 }, 'history'],
])('a returning server that gets %s', (_, limits, type) => {
  /** Four blocks of 900 kB. Returns how many blocks have crossed a link to the returning server. */
  function copiesAt(mbit: number): number {
    let isSlow = false;
    let copies = 0;
    const transitMs = (message: PaxosMessage<string>): number => {
      if (!isSlow || message.type !== type || !('blocks' in message)) return 0;
      copies += message.blocks.length;
      return (message.blocks.length * 900_000) / (mbit * 125);
    };
    const cluster = new Cluster({ seed: 1, servers: 5, limits: { ...limits, messageBytes: 2_000_000 }, transitMs });
    const { simulation } = cluster;
    simulation.crash('S5');
    for (let i = 0; i < 4; i++) cluster.ask('S1', { type: 'append', value: `${i}`.repeat(900_000) });
    isSlow = true;
    simulation.restart('S5');
    const stored = () => [1, 2, 3, 4].filter((height) => simulation.durable('S5').has(paxosKeys.block(height)));
    for (let ms = 0; ms < 60_000 && stored().length < 4; ms += 1_000) simulation.run({ for: 1_000 });
    expect(stored()).toHaveLength(4);
    return copies;
  }

  test('fetches each block once at 8 Mbit/s', () => {
    expect(copiesAt(8)).toBe(4);
  });

  test('takes the page of a peer that it has given up at 1 Mbit/s, and then waits longer', () => {
    expect(copiesAt(1)).toBeLessThanOrEqual(8);
  });
});

test('the waits grow by twice what a quorum took, shrink by half, and are the usual ones where no quorum is in reach', () => {
  const roundTimeout = new RoundTimeout(defaultTiming, members);
  const ask = (round: number, tookMs: number): number => {
    const ballot = { round, server: 'S1' };
    roundTimeout.asked('accepted', ballot, 1_000);
    for (const server of ['S1', 'S2'])
      roundTimeout.heard(server, { type: 'accepted', ballot, height: 1, asked: 0, more: false }, 1_000);
    const { resendMs } = roundTimeout.timing;
    roundTimeout.heard('S3', { type: 'accepted', ballot, height: 1, asked: 0, more: false }, 1_000 + tookMs);
    expect(roundTimeout.timing.noQuorumMs - defaultTiming.noQuorumMs).toBe(
      3 * (roundTimeout.timing.resendMs - defaultTiming.resendMs),
    );
    return roundTimeout.timing.resendMs - resendMs;
  };
  expect([ask(1, 99), ask(2, 3_000), ask(3, 10), ask(4, 10)]).toEqual([0, 6_000, -3_000, -1_500]);
  roundTimeout.forget();
  expect(roundTimeout.timing).toEqual(defaultTiming);
});

describe('a server that answers late', () => {
  /** Rounds of S1 of five whose quorum is quick, and to which S4 answers after so long: whose entries they gather, and when. */
  function roundsWith(lateMs: number): {
    readonly server: LoneServer;
    readonly round: () => readonly [owners: string, at: number];
  } {
    const server = new LoneServer(members);
    for (const peer of ['S2', 'S3', 'S4']) server.link(peer);
    let sequence = 0;
    const round = (): readonly [string, number] => {
      server.append('a');
      server.want();
      const [began, { ballot }, height] = [server.now, server.consensus.leading!, server.consensus.height + 1];
      const entry = { owner: 'S4', sequence: sequence + 1, value: 'd' };
      const answer = { type: 'promise', ballot, height, accepted: undefined, log: [entry], more: false } as const;
      const promise = (): void => server.deliver('S4', { ...answer, wants: false, asked: 0 });
      for (const peer of ['S2', 'S3']) server.promise(peer);
      const isProposed = (): boolean => server.sent.some(({ message }) => message.type === 'accept');
      while (!isProposed() && server.now < began + lateMs) server.wait(1);
      if (!isProposed()) promise();
      const proposedAt = server.now - began;
      const { entries } = server.take('accept')[0]!.message.block;
      for (const peer of ['S2', 'S3']) server.accepted(peer);
      if (entries.some(({ owner }) => owner === 'S4')) sequence++;
      server.wait(began + lateMs - server.now);
      promise();
      return [entries.map(({ owner }) => owner).join(' '), proposedAt];
    };
    return { server, round };
  }

  test('is given the time that it took when its turn comes again, and keeps nobody waiting in between', () => {
    const { server, round } = roundsWith(700);
    expect([round(), round()]).toEqual([
      ['S1', 500],
      ['S1', 0],
    ]);
    server.wait(20 * 700);
    expect([round(), round()]).toEqual([
      ['S1 S4', 700],
      ['S1', 0],
    ]);
  });

  test('is no reason to say that there is no majority, however late it is', () => {
    const { server, round } = roundsWith(2_500);
    for (let i = 0; i < 5; i++) {
      expect(round()).toEqual(['S1', i === 0 ? 500 : 1_000]);
      server.wait(20 * 2_500);
    }
    expect(server.ends.map(({ kind }) => kind)).not.toContain('no-quorum');
  });
});
