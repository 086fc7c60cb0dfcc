// Links that carry everything, but slowly: long logs and blocks take longer than a round waits for answers at first.
import { describe, expect, test } from '@jest/globals';
import { defaultTiming } from './options.js';
import { RoundTimeout } from './proposer/round-timeout.js';
import { Cluster } from '../test/cluster.js';
import { LoneServer } from '../test/lone-server.js';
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

test('a repeated Prepare gets no second large promise while the first may be in transit', () => {
  const server = new LoneServer(members);
  server.link('S2');
  server.append('x'.repeat(900_000));
  const promisesAfter = (ms: number): number => {
    server.wait(ms);
    server.deliver('S2', { type: 'prepare', ballot: { round: 1, server: 'S2' }, height: 1 });
    return server.take('promise').length;
  };
  expect([0, 200, 400, 800].map(promisesAfter)).toEqual([1, 0, 0, 1]);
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
      2 * (roundTimeout.timing.resendMs - defaultTiming.resendMs),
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
