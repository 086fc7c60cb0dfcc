import { describe, expect, test } from '@jest/globals';
import type { NodeId } from '@synod/kernel';
import { makeBlock, type Block } from './block.js';
import { paxosKeys } from './encoding/records.js';
import { LoneServer } from '../test/lone-server.js';
import { genesis, textCodec } from '../test/text-codec.js';

const five = ['S1', 'S2', 'S3', 'S4', 'S5'];

describe('how a round ends', () => {
  test('fresh: the own block of this attempt, made of logs, is committed', () => {
    const server = new LoneServer(five);
    server.append('a');
    server.want();
    server.promise('S2', 'b');
    server.promise('S3');
    expect(server.applied).toEqual([]);
    server.accepted('S2');
    server.accepted('S3');
    expect(server.ends).toEqual([{ kind: 'fresh', asked: 0, gathered: ['S1', 'S2', 'S3'], more: false }]);
    expect(server.applied.map(({ entries }) => entries.map(({ value }) => value))).toEqual([['a', 'b']]);
    expect(server.consensus.leading).toBeUndefined();
  });

  test('empty: nobody has anything, no block is made, and the others are told', () => {
    const server = new LoneServer(five);
    server.want();
    server.promise('S2');
    server.promise('S3');
    expect(server.ends).toEqual([{ kind: 'empty', asked: 0, gathered: ['S1', 'S2', 'S3'], more: false }]);
    expect(server.take('accept')).toEqual([]);
    expect(server.take('withdraw').map(({ to }) => to)).toEqual(['S2', 'S3', 'S4', 'S5']);
  });

  test('fresh with more: a log was longer than its promise; further rounds gather the rest', () => {
    const server = new LoneServer(['S1'], {
      limits: { gatherEntries: 2 },
      onEnd: (end, { consensus, now }, effects) => {
        if (end.kind === 'fresh' && end.more) consensus.requestRound(undefined, effects, now);
      },
    });
    for (const value of ['a', 'b', 'c', 'd', 'e']) server.append(value);
    server.want();
    expect(server.ends.map((end) => end.kind === 'fresh' && end.more)).toEqual([true, true, false]);
    expect(server.applied.flatMap(({ entries }) => entries.map(({ value }) => value)).join('')).toBe('abcde');
    expect(server.consensus.log.length).toBe(0);
  });

  test('no-quorum: no majority has answered for 2 s; the ballot is withdrawn', () => {
    const server = new LoneServer(five);
    server.want();
    server.promise('S2');
    server.wait(1999);
    expect(server.ends).toEqual([]);
    server.wait(1);
    expect(server.ends).toEqual([{ kind: 'no-quorum' }]);
    expect(server.take('withdraw').length).toBe(4);
  });

  test('no-quorum in phase 2: a majority promised and then is silent', () => {
    const server = new LoneServer(five, { timing: { gatherMs: 0 } });
    server.append('a');
    server.want();
    server.wait(90);
    server.promise('S2');
    server.promise('S3');
    server.wait(1999);
    expect(server.ends).toEqual([]);
    server.wait(1);
    expect(server.ends).toEqual([{ kind: 'no-quorum' }]);
  });

  test('several wants while a round runs are one', () => {
    const server = new LoneServer(five);
    server.want();
    server.want();
    expect(server.take('prepare').length).toBe(4);
  });
});

describe('a round that must gather from named servers', () => {
  test('proposes when each of them has promised, however long that takes, and not before', () => {
    const server = new LoneServer(five);
    server.append('a');
    server.want(['S1', 'S2', 'S3', 'S4']);
    server.promise('S2');
    server.promise('S3');
    server.promise('S5', 'e');
    server.wait(9000);
    expect([server.take('accept'), server.ends]).toEqual([[], []]);
    server.promise('S4', 'd');
    const { block } = server.take('accept')[0]!.message;
    expect(block.entries.map(({ value }) => value)).toEqual(['a', 'd', 'e']);
    server.accepted('S2');
    server.accepted('S3');
    expect(server.ends).toEqual([{ kind: 'fresh', asked: 0, gathered: ['S1', 'S2', 'S3', 'S5', 'S4'], more: false }]);
  });

  test("counts them as silent no more when another server's rounds gather from them", () => {
    const server = new LoneServer(five);
    const led = (round: number) => ({ ballot: { round, server: 'S2' }, height: 1 });
    server.deliver('S2', { type: 'prepare', ...led(1) });
    server.want(five);
    for (let round = 1; round <= 120; round++) {
      server.wait(100);
      const survey = { gathered: five, more: false, asked: [] };
      server.deliver('S2', { type: 'withdraw', ...led(round), survey });
      server.deliver('S2', { type: 'prepare', ...led(round + 1) });
    }
    expect([server.ends, server.take('prepare')]).toEqual([[], []]);
  });

  test('names who stays silent for 10 s, and makes no smaller block', () => {
    const server = new LoneServer(five);
    server.append('a');
    server.want(['S1', 'S2', 'S3', 'S4', 'S5']);
    server.promise('S2');
    server.promise('S3');
    server.wait(9999);
    expect(server.ends).toEqual([]);
    server.wait(1);
    expect(server.ends).toEqual([{ kind: 'silent', missing: ['S4', 'S5'] }]);
    expect(server.take('accept')).toEqual([]);
  });

  test('gives the votes of phase 2 the same 10 s: a slow machine must not change what is decided', () => {
    const server = new LoneServer(five);
    server.append('a');
    server.want(['S1', 'S2', 'S3']);
    server.promise('S2');
    server.promise('S3');
    server.wait(9999);
    expect([server.take('accept').length > 0, server.ends]).toEqual([true, []]);
    server.accepted('S2');
    server.wait(1);
    expect(server.ends).toEqual([{ kind: 'silent', missing: ['S3'] }]);
  });

  test.each([
    ['fewer servers than a majority', ['S1', 'S2']],
    ['servers named twice', ['S1', 'S2', 'S2', 'S1']],
  ])('%s: no majority, at once', (_case, gather) => {
    const server = new LoneServer(five);
    server.want(gather);
    expect([server.ends, server.take('prepare')]).toEqual([[{ kind: 'no-quorum' }], []]);
  });
});

describe('whom a round waits for', () => {
  function leading() {
    const server = new LoneServer(five);
    for (const peer of ['S2', 'S3', 'S4']) server.link(peer);
    server.append('a');
    server.want();
    server.promise('S2');
    server.promise('S3');
    return server;
  }

  test('a quorum of all servers, whoever is connected', () => {
    const server = new LoneServer(five);
    server.link('S2');
    server.append('a');
    server.want();
    server.promise('S2');
    server.wait(1000);
    expect(server.take('accept')).toEqual([]);
  });

  test('a server counts once, however often it answers', () => {
    const server = new LoneServer(five);
    server.append('a');
    server.want();
    for (let i = 0; i < 3; i++) server.promise('S2');
    expect(server.take('accept')).toEqual([]);
    server.promise('S3');
    for (let i = 0; i < 3; i++) server.accepted('S2');
    expect(server.applied).toEqual([]);
    server.accepted('S3');
    expect(server.applied).toHaveLength(1);
  });

  test('for nobody whose link goes down meanwhile', () => {
    const server = leading();
    server.link('S4', false);
    server.wait(0);
    expect(server.take('accept')).toHaveLength(4);
  });

  test('then for the rest that is connected, so that their logs are gathered', () => {
    const server = leading();
    server.wait(499);
    expect(server.take('accept')).toEqual([]);
    server.promise('S4', 'd');
    const { block } = server.take('accept')[0]!.message;
    expect(block.entries.map(({ value }) => value)).toEqual(['a', 'd']);
  });

  test('at most 500 ms, and the next time not for who let it wait, until that server answers in time', () => {
    const server = leading();
    server.wait(500);
    expect(server.take('accept').length).toBe(4);
    server.promise('S4'); // late
    server.accepted('S2');
    server.accepted('S3');

    const nextRound = (): number => {
      server.append('b');
      server.want();
      server.promise('S2');
      server.promise('S3');
      return server.take('accept').length;
    };
    const status = { type: 'status', ballot: { round: 1, server: 'S1' }, height: 0, hash: '' } as const;
    server.deliver('S4', status); // it speaks: whether it hears, nobody knows
    expect(nextRound()).toBe(4);
    server.wait(199);
    server.promise('S4'); // in time, if after the others
    server.accepted('S2');
    server.accepted('S3');
    expect(nextRound()).toBe(0);
  });

  /** Ends the proposed round, begins another, and returns whether that still waits once it has a quorum. */
  function waitsInNextRound(server: LoneServer): boolean {
    expect(server.take('accept')).toHaveLength(4);
    server.accepted('S2');
    server.accepted('S3');
    server.append('b');
    server.want();
    server.promise('S2');
    server.promise('S3');
    return !server.sent.some(({ message }) => message.type === 'accept');
  }

  test('not again for a late server that only fetches blocks, as a replacement does before its admission', () => {
    const server = leading();
    server.wait(500);
    expect(waitsInNextRound(server)).toBe(false);
    const { ballot } = server.consensus.leading!;
    server.deliver('S4', { type: 'fetch', ballot, height: 1, entries: 0, whole: true });
    expect(waitsInNextRound(server)).toBe(false);
  });

  test.each([
    ['not again for a server that has linked meanwhile, and had 500 ms to answer', 0, false],
    ['again for a server that has linked meanwhile, and had less time', 1, true],
  ])('%s', (_case, linkedAfterMs, waitsAgain) => {
    const server = leading();
    server.wait(linkedAfterMs);
    server.link('S5');
    server.wait(500 - linkedAfterMs);
    expect(waitsInNextRound(server)).toBe(waitsAgain);
  });
});

describe('a round that must propose an accepted block again', () => {
  const entries = [{ owner: 'S5', sequence: 1, value: 'e' }];
  const block = makeBlock({ height: 1, previous: genesis, ballot: { round: 1, server: 'S5' }, entries }, textCodec);

  /** S5 has proposed the block and fallen silent, but its link is still up. S1 leads the next round. */
  function succeeding(gather?: readonly NodeId[]): LoneServer {
    const server = new LoneServer(five);
    for (const peer of five.slice(1)) server.link(peer);
    server.append('a');
    server.deliver('S5', { type: 'prepare', ballot: block.ballot, height: 1 });
    server.want(gather);
    while (!server.consensus.leading) server.wait(100);
    return server;
  }

  const proposed = (server: LoneServer): Block<string> | undefined => server.take('accept')[0]?.message.block;

  test('waits for a quorum, and for no further log', () => {
    const server = succeeding();
    server.promiseWithAccepted('S2', block);
    expect(proposed(server)).toBeUndefined();
    server.promise('S3');
    expect(proposed(server)).toEqual(block);
  });

  test('stops waiting for logs when a promise after the quorum carries the block', () => {
    const server = succeeding();
    server.promise('S2');
    server.promise('S3');
    server.wait(100);
    expect(proposed(server)).toBeUndefined();
    server.promiseWithAccepted('S4', block);
    expect(proposed(server)).toEqual(block);
  });

  test('leaves the logs of named servers to the next round, which waits for each', () => {
    const server = succeeding(five);
    server.promiseWithAccepted('S2', block);
    server.promise('S3');
    expect(proposed(server)).toEqual(block);
    server.accepted('S2');
    server.accepted('S3');
    expect(server.applied).toEqual([block]);

    server.want(five);
    for (const peer of ['S2', 'S3', 'S4']) server.promise(peer);
    server.wait(9000);
    expect(proposed(server)).toBeUndefined();
  });

  test('still gives the votes 10 s if servers are named', () => {
    const server = succeeding(five);
    server.promiseWithAccepted('S2', block);
    server.promise('S3');
    server.wait(8000);
    expect(server.ends).toEqual([]);
  });
});

test('a peer that let a round wait once is waited for again after a while, and when it is linked anew: it may hold something', () => {
  const server = new LoneServer(five);
  for (const peer of ['S2', 'S3', 'S4']) server.link(peer);
  const isAwaited = (): boolean => {
    server.append('a');
    server.want();
    server.promise('S2');
    server.promise('S3');
    const [proposed] = server.take('accept');
    if (!proposed) server.wait(500);
    server.accepted('S2');
    server.accepted('S3');
    server.take('accept');
    return !proposed;
  };
  expect([isAwaited(), isAwaited()]).toEqual([true, false]);
  server.wait(10_000);
  expect([isAwaited(), isAwaited()]).toEqual([true, false]);
  server.link('S4', false);
  server.link('S4'); // it was started again
  expect([isAwaited(), isAwaited()]).toEqual([true, false]);
});

test('a round that is beaten while it waits for a silent server has waited for it, too', () => {
  const server = new LoneServer(five);
  for (const peer of five.slice(1)) server.link(peer);
  const promisedByTwo = () => ['S2', 'S3'].forEach((peer) => server.promise(peer));
  const beaten = () => {
    const { ballot } = server.consensus.leading!;
    const nack = { type: 'nack', ballot, height: 1, promisedFor: 1, committed: 0, blocks: [] } as const;
    server.deliver('S3', { ...nack, promised: { round: ballot.round + 1, server: 'S9' } }); // whom S1 does not hear
    server.wait(100);
  };
  server.append('a');
  server.want();
  for (let i = 0; i < 2; i++) {
    promisedByTwo();
    server.wait(200);
    expect(server.consensus.leading?.phase).toBe('prepare');
    beaten();
  }
  promisedByTwo();
  expect(server.consensus.leading?.phase).toBe('accept');
});

describe('who is asked again', () => {
  test('a server that is in reach again, at once: what it was asked meanwhile may be lost', () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    server.append('a');
    server.want();
    server.take('prepare');
    server.link('S2');
    expect(server.take('prepare').map(({ to }) => to)).toEqual(['S2']);
    server.promise('S2');
    server.take('accept');
    server.link('S3');
    expect(server.take('accept').map(({ to }) => to)).toEqual(['S3']);
    server.link('S2');
    server.accepted('S2');
    server.link('S3');
    expect(server.take('accept').map(({ to }) => to)).toEqual(['S2']);
  });

  test('nobody, while blocks that this server lacks are on their way', () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    server.append('a');
    server.want();
    const { ballot } = server.take('prepare')[0]!.message;
    const promised = { round: 1, server: 'S1' };
    server.deliver('S2', { type: 'nack', ballot, height: 1, promised, promisedFor: 0, committed: 9, blocks: [] });
    server.wait(199);
    expect(server.take('prepare')).toEqual([]);
    server.wait(1);
    expect(server.take('prepare')).toHaveLength(2);
  });
});

describe('ballots', () => {
  test('each attempt takes a new one, above all that were seen', () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    server.link('S3');
    server.want();
    const nack = { type: 'nack', height: 1, promisedFor: 1, committed: 0, blocks: [] } as const;
    server.deliver('S2', { ...nack, ballot: { round: 1, server: 'S1' }, promised: { round: 6, server: 'S3' } });
    server.wait(1100);
    expect(server.take('prepare').map(({ message }) => message.ballot.round)).toEqual([1, 1, 7, 7]);
  });

  test('a round is durable before the ballot is sent, and never used again', () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    server.want();
    server.stored.delete('state/paxos/promised'); // a crash before it promised its own ballot
    const again = new LoneServer(['S1', 'S2', 'S3'], { stored: server.stored });
    again.want();
    expect(again.take('prepare')[0]!.message.ballot).toEqual({ round: 101, server: 'S1' });
  });

  test('a hundred rounds are durable at a time: the others wait for no write before they ask', () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    const durable = (): unknown => server.stored.get(paxosKeys.round);
    for (let round = 1; round <= 100; round++) {
      server.want();
      expect(durable()).toEqual({ kind: 'round', round: 100 });
      const { ballot } = server.consensus.leading!;
      server.deliver('S2', {
        type: 'nack',
        ballot,
        height: 1,
        promised: ballot,
        promisedFor: 0,
        committed: 0,
        blocks: [],
      });
      if (round < 100) server.wait(0);
    }
    server.wait(0);
    expect(server.take('prepare').at(-1)!.message.ballot.round).toBe(101);
    expect(durable()).toEqual({ kind: 'round', round: 200 });
  });

  test('a leader whose link goes down is waited for no more', () => {
    const server = waitingFor('S2');
    server.link('S2', false);
    server.wait(0);
    expect(server.take('prepare')).toHaveLength(2);
  });

  test('who is cut off itself waits as before: it would come back with a ballot for a height that is long decided', () => {
    const server = waitingFor('S2');
    server.link('S3', false);
    server.link('S2', false);
    server.wait(100);
    expect(server.take('prepare')).toEqual([]);
  });

  test("somebody else's ballot gets one round's time once, however often it is repeated", () => {
    const server = new LoneServer(['S1', 'S2', 'S3']);
    const prepare = { type: 'prepare', ballot: { round: 1, server: 'S2' }, height: 1 } as const;
    server.deliver('S2', prepare);
    server.append('a');
    server.want();
    for (let i = 0; i < 11; i++) {
      server.wait(100);
      server.deliver('S2', prepare);
      server.deliver('S2', { ...prepare, type: 'accepted', asked: 0, more: false }); // it hears us: this is no question of a majority
    }
    expect(server.take('prepare')[0]!.message.ballot).toEqual({ round: 2, server: 'S1' });
  });
});

describe('a server that enough others do not know yet', () => {
  test('leads nothing and appends nothing; its want ends', () => {
    const server = new LoneServer(['S1', 'S2', 'S3'], { stored: new Map() });
    expect(() => server.append('a')).toThrow('appends nothing');
    server.want();
    server.wait(2000);
    expect([server.ends, server.take('prepare')]).toEqual([[{ kind: 'no-quorum' }], []]);
  });

  test('leads as soon as it is known', () => {
    const server = new LoneServer(['S1', 'S2', 'S3'], { stored: new Map() });
    server.want();
    server.link('S2');
    const { identity } = server.take('introduce')[0]!.message;
    for (const peer of ['S2', 'S3']) {
      server.deliver(peer, { type: 'acquainted', ballot: { round: 0, server: 'S1' }, height: 0, identity });
    }
    expect(server.take('prepare').length).toBe(2);
  });
});

test('knows that blocks are missing until it holds them', () => {
  const server = new LoneServer(['S1', 'S2', 'S3']);
  server.deliver('S2', { type: 'status', ballot: { round: 1, server: 'S2' }, height: 2, hash: 'f' });
  expect(server.consensus.catchingUp).toBe(true);
  expect(server.take('fetch').map(({ to }) => to)).toEqual(['S2']);
  server.wait(999);
  server.deliver('S3', { type: 'status', ballot: { round: 1, server: 'S2' }, height: 2, hash: 'f' });
  expect(server.take('fetch')).toEqual([]);
  server.wait(1);
  server.deliver('S3', { type: 'status', ballot: { round: 1, server: 'S2' }, height: 2, hash: 'f' });
  expect(server.take('fetch').map(({ to }) => to)).toEqual(['S3']);
});

test('asks who let it wait for blocks again only if nobody else speaks up: it may speak and not hear', () => {
  const server = new LoneServer(['S1', 'S2', 'S3']);
  const status = { type: 'status', ballot: { round: 1, server: 'S2' }, height: 2, hash: 'f' } as const;
  const asked = (from: string, after: number): string[] => {
    server.wait(after);
    server.deliver(from, status);
    return server.take('fetch').map(({ to }) => to);
  };
  expect([asked('S2', 0), asked('S2', 1000), asked('S3', 1)]).toEqual([['S2'], [], ['S3']]);
  expect([asked('S3', 1999), asked('S3', 1)]).toEqual([[], ['S3']]);
});

test('messages of servers that are no members are not heard', () => {
  const server = new LoneServer(['S1', 'S2', 'S3']);
  server.deliver('S9', { type: 'prepare', ballot: { round: 1, server: 'S9' }, height: 1 });
  server.link('S9');
  expect(server.sent).toEqual([]);
});

test('applies every block once, however often it arrives', () => {
  const server = new LoneServer(['S1', 'S2', 'S3']);
  const ballot = { round: 1, server: 'S2' };
  const entries = [{ owner: 'S2', sequence: 1, value: 'b' }];
  const block = makeBlock({ height: 1, previous: genesis, ballot, entries }, textCodec);
  for (let i = 0; i < 2; i++) server.deliver('S2', { type: 'blocks', ballot, height: 1, blocks: [block, block] });
  server.deliver('S2', {
    type: 'nack',
    ballot,
    height: 1,
    promised: ballot,
    promisedFor: 1,
    committed: 1,
    blocks: [block],
  });
  server.deliver('S2', { type: 'commit', ballot, height: 1, hash: block.hash, next: undefined, survey: undefined });
  expect(server.applied).toEqual([block]);
});

/** A server that is linked to both others, and waits for a round of `leader`. */
function waitingFor(leader: NodeId): LoneServer {
  const server = new LoneServer(['S1', 'S2', 'S3']);
  server.link('S2');
  server.link('S3');
  server.deliver(leader, { type: 'prepare', ballot: { round: 1, server: leader }, height: 1 });
  server.want();
  server.wait(100);
  expect(server.take('prepare')).toEqual([]);
  return server;
}
