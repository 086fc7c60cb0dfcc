import { beforeEach, expect, test } from '@jest/globals';
import type { Input, Machine, NodeId } from '@synod/kernel';
import { seededRandom } from '@synod/simulator';
import { genesis, textCodec } from '../../test/text-codec.js';
import type { PaxosRecord } from '../encoding/records.js';
import type { PaxosMessage } from '../messages.js';
import { replicatedLog, type LogProtocol } from '../replicated-log.js';
import { contentsOf } from './message-contents.js';
import { PaxosNarrator } from './narrator.js';

type Log = LogProtocol<string>;

interface Flying {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: PaxosMessage<string>;
}

interface Server {
  readonly machine: Machine<Log>;
  readonly narrator: PaxosNarrator<string>;
  readonly disk: Map<string, PaxosRecord<string> | undefined>;
}

const members = ['S1', 'S2', 'S3'];
let servers: Map<NodeId, Server>;
let flying: Flying[];
let now: number;

function step(self: NodeId, input: Input<Log>): string | undefined {
  const { machine, narrator, disk } = servers.get(self)!;
  const output = machine.step(input, now);
  for (const { key, value } of output.persist) disk.set(key, value);
  for (const { to, message } of output.send) flying.push({ from: self, to, message });
  return narrator.follow(input, output);
}

const find = (type: string, from: NodeId, to: NodeId): Flying =>
  flying.find((one) => one.message.type === type && one.from === from && one.to === to)!;

function hand(one: Flying): string | undefined {
  flying = flying.filter((other) => other !== one);
  return step(one.to, { kind: 'deliver', from: one.from, message: one.message });
}

const deliver = (type: string, from: NodeId, to: NodeId): string | undefined => hand(find(type, from, to));
const contents = (type: string, from: NodeId, to: NodeId): string[] => contentsOf(find(type, from, to).message, String);
const append = (self: NodeId, value: string): unknown =>
  step(self, { kind: 'invoke', id: 1, command: { type: 'append', value } });

/** Delivers the Prepares of a leader to these servers, and their promises. Returns the last sentence. */
function gather(leader: NodeId, promising: readonly NodeId[]): string | undefined {
  for (const server of promising) deliver('prepare', leader, server);
  return promising.map((server) => deliver('promise', server, leader)).at(-1);
}

beforeEach(() => {
  now = 0;
  flying = [];
  servers = new Map();
  for (const [i, self] of members.entries()) {
    const disk: Server['disk'] = new Map();
    const definition = replicatedLog({ self, members, genesis, codec: textCodec, random: seededRandom(i + 1) });
    const machine = definition.recover({ get: (key) => disk.get(key) }, now).build();
    servers.set(self, { machine, disk, narrator: new PaxosNarrator<string>(self, members, String) });
  }
  for (const self of members)
    for (const peer of members) if (peer !== self) step(self, { kind: 'link', peer, up: true });
  while (flying.length > 0) hand(flying[0]!);
});

test('each message of a round is described with its contents and what it caused', () => {
  append('S1', 'rent');
  expect(deliver('prepare', 'S1', 'S1')).toBe(
    'S1 promised ballot (1, S1), because it had promised no higher one, and sent 1 entry of its local log.',
  );
  expect(contents('promise', 'S1', 'S1')).toEqual([
    'ballot (1, S1), height 1',
    'no accepted block; local log: 1 entry',
    '  S1 #1  rent',
  ]);
  expect(deliver('promise', 'S1', 'S1')).toMatch(/^S1 counted it, 1 promise so far, and waited, because it needs 2\.$/);
  expect(gather('S1', ['S2', 'S3'])).toMatch(/^S1 proposed a new block of 1 entry from the logs, because a majority/);
  expect(contents('accept', 'S1', 'S2').slice(1)).toEqual([
    expect.stringMatching(/^block 1 of ballot \(1, S1\), hash \w{16}…: 1 entry$/),
    '  S1 #1  rent',
  ]);
  expect(deliver('accept', 'S1', 'S2')).toMatch(/^S2 stored block 1 as accepted, because/);
  deliver('accept', 'S1', 'S1');
  expect(deliver('accepted', 'S2', 'S1')).toMatch(/^S1 counted it, 1 vote so far/);
  expect(deliver('accepted', 'S1', 'S1')).toMatch(/^S1 told all servers to commit block 1, because a majority/);
  const commit = find('commit', 'S1', 'S2');
  expect(hand(commit)).toMatch(/^S2 appended block 1 to its chain, because it had accepted/);
  expect(hand(commit)).toBe('S2 appended nothing, because it had already committed block 1.');
  expect(deliver('commit', 'S1', 'S3')).toMatch(/^S3 asked S1 for blocks, because a commit carries only a hash/);
  deliver('accept', 'S1', 'S3');
  expect(deliver('accepted', 'S3', 'S1')).toBe('S1 did not count the vote, because that phase was already over.');
});

test('a repeated promise is not said to count', () => {
  append('S1', 'rent');
  deliver('prepare', 'S1', 'S2');
  const promise = find('promise', 'S2', 'S1');
  hand(promise);
  expect(hand(promise)).toMatch(/^S1 did not count the promise again/);
});

test('in a duel the refusal names the higher ballot, and the loser counts no later promise', () => {
  append('S1', 'rent');
  append('S2', 'wage');
  deliver('prepare', 'S1', 'S1');
  deliver('prepare', 'S2', 'S3');
  expect(deliver('prepare', 'S1', 'S3')).toBe('S3 refused, because it has already promised ballot (1, S2).');
  expect(deliver('nack', 'S3', 'S1')).toBe('S1 gave up ballot (1, S1), because S3 has promised ballot (1, S2).');
  expect(deliver('promise', 'S1', 'S1')).toMatch(/^S1 did not count the promise, because that phase was already over/);
});

test('a proposer that finds an accepted block is said to take it over', () => {
  append('S1', 'rent');
  append('S2', 'wage');
  gather('S1', members);
  deliver('accept', 'S1', 'S3');
  expect(deliver('prepare', 'S2', 'S3')).toContain('sent the block that it had accepted under (1, S1)');
  expect(contents('promise', 'S3', 'S2')).toContain('accepted under ballot (1, S1):');
  deliver('promise', 'S3', 'S2');
  expect(gather('S2', ['S2'])).toMatch(/^S2 proposed the block of ballot \(1, S1\) unchanged, because/);
});

test('nothing is claimed about the count of a round that began before the narration', () => {
  append('S1', 'rent');
  servers.get('S1')!.narrator.watch();
  now = 1_000;
  step('S1', { kind: 'link', peer: 'S2', up: true });
  expect(gather('S1', ['S2'])).toContain('its round started before the trace did');
});

test('under loss, repeats and any order, a block is chosen exactly at the vote that the narrator calls the second', () => {
  const random = seededRandom(77);
  const votes = new Map<string, number>();
  let chosen = 0;
  for (let i = 0; i < 6_000; i++) {
    now += 2;
    const self = members[i % members.length]!;
    if (i % 100 === 0) step(self, { kind: 'invoke', id: i + 1, command: { type: 'append', value: `v${i}` } });
    if (now >= (servers.get(self)!.machine.wakeAt ?? Infinity)) step(self, { kind: 'wake' });
    const one = flying[Math.floor(random() * flying.length)];
    if (!one) continue;
    const fate = one.from === one.to ? 1 : random();
    if (fate < 0.1) {
      flying = flying.filter((other) => other !== one);
      continue;
    }
    const sentence = hand(one)!;
    if (fate < 0.2) flying.push(one);
    const round = JSON.stringify([one.message.ballot, one.message.height]);
    const told = /counted it, (\d+) votes?/.exec(sentence)?.[1];
    if (told !== undefined) votes.set(round, Number(told));
    expect(told ?? '1').toBe('1');
    if (!sentence.includes('told all servers to commit')) continue;
    expect(votes.get(round)).toBe(1);
    chosen++;
  }
  expect(chosen).toBeGreaterThan(10);
});

test('a long log is cut', () => {
  const log = Array.from({ length: 500 }, (_, i) => ({ owner: 'S1', sequence: i + 1, value: 'x' }));
  const round = { ballot: { round: 1, server: 'S2' }, height: 1 };
  const lines = contentsOf(
    { type: 'promise', ...round, accepted: undefined, log, more: false, wants: false, asked: 0 },
    String,
  );
  expect(lines).toHaveLength(13);
  expect(lines.at(-1)).toBe('  and 490 more');
});

test('a proposer whose own promise and vote come last is said to wait for those, not for other servers', () => {
  append('S1', 'rent');
  expect(gather('S1', ['S2'])).toBe(
    'S1 counted it, 1 promise so far, and waited, because it needs 2, and its own promise was still missing.',
  );
  expect(gather('S1', ['S3'])).toBe(
    'S1 counted it, 2 promises so far, and waited, because its own promise, which brings its log, was still missing.',
  );
  gather('S1', ['S1']);
  deliver('accept', 'S1', 'S2');
  expect(deliver('accepted', 'S2', 'S1')).toMatch(/1 vote so far, .*, and its own vote was still missing\.$/);
});

test('a proposer that has its own promise is said to wait for other servers', () => {
  append('S1', 'rent');
  expect(gather('S1', ['S1', 'S2'])).toMatch(/because other reachable servers may still add their logs\.$/);
});
