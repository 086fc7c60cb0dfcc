import { beforeEach, expect, test } from '@jest/globals';
import type { Input, Machine, NodeId } from '@synod/kernel';
import { seededRandom } from '@synod/simulator';
import { registerMachine } from '../machine.js';
import type { RegisterMessage } from '../messages.js';
import type { RegisterCommand, RegisterProtocol } from '../protocol.js';
import { RegisterNarrator } from './narrator.js';

interface Flying {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: RegisterMessage;
}

const members = ['S1', 'S2', 'S3', 'S4'];
/** `wide` needs three replies, and every other key two. */
const replicasOf = (key: string): NodeId[] => (key === 'wide' ? members : members.slice(0, 3));
let nodes: Map<NodeId, { readonly machine: Machine<RegisterProtocol>; readonly narrator: RegisterNarrator }>;
let flying: Flying[];
let operations: number;

function step(self: NodeId, input: Input<RegisterProtocol>): string | undefined {
  const { machine, narrator } = nodes.get(self)!;
  const output = machine.step(input, 0);
  for (const { to, message } of output.send) flying.push({ from: self, to, message });
  return narrator.follow(input, output);
}

function turn(self: NodeId, ...inputs: Input<RegisterProtocol>[]): string | undefined {
  const [sentence] = inputs.map((input) => step(self, input));
  if (nodes.get(self)!.machine.hasGathered) step(self, { kind: 'turn' });
  return sentence;
}

function hand(one: Flying): string | undefined {
  flying = flying.filter((other) => other !== one);
  return turn(one.to, { kind: 'deliver', from: one.from, message: one.message });
}

const next = (type: string, to?: NodeId): Flying =>
  flying.find((one) => one.message.type === type && (to === undefined || one.to === to))!;
const contents = ({ from, message }: Flying): string[] => nodes.get(from)!.narrator.contentsOf(message);
const invoke = (self: NodeId, ...commands: RegisterCommand[]): unknown =>
  turn(self, ...commands.map((command) => ({ kind: 'invoke', id: ++operations, command }) as const));
const write = (key: string): RegisterCommand => ({ type: 'write', key, value: new TextEncoder().encode('blue') });

function settle(): void {
  while (flying.length > 0) hand(flying[0]!);
}

beforeEach(() => {
  flying = [];
  operations = 0;
  nodes = new Map();
  for (const [i, self] of members.entries()) {
    const narrator = new RegisterNarrator(self, (_key, value) => new TextDecoder().decode(value));
    narrator.watch(true);
    const replicaSetOf = (key: string) => ({ writer: 'S1', replicas: replicasOf(key) });
    const definition = registerMachine({ self, members, replicaSetOf, random: seededRandom(i + 1), witness: narrator });
    nodes.set(self, { machine: definition.recover({ get: () => undefined }, 0).build(), narrator });
  }
  for (const self of members)
    for (const peer of members) if (peer !== self) turn(self, { kind: 'link', peer, up: true });
  settle();
});

test('each message of a write is described with its contents and what it caused', () => {
  invoke('S1', write('a'));
  expect(contents(next('read'))).toEqual(['a: asks for the tag only']);
  expect(hand(next('read'))).toMatch(/^S\d answered that it holds nothing, because S1 must find the newest tag/);
  expect(hand(next('value'))).toMatch(/^S1 began to write with tag \(1, S1\), because a majority had answered/);
  const imposed = next('write', 'S2');
  expect(contents(imposed)).toEqual(['a: tag (1, S1), value blue']);
  expect(hand(imposed)).toMatch(/^S2 stored and acknowledged it, because tag \(1, S1\) is newer/);
  expect(hand(imposed)).toMatch(/^S2 acknowledged without storing it, because it already held tag \(1, S1\)/);
  expect(hand(next('ack'))).toMatch(/^S1 ended the write, because a majority now holds tag \(1, S1\)/);
  expect(hand(next('ack'))).toMatch(/^S1 did not count the reply/);
});

test('a read is said to write back only if the replies differ', () => {
  invoke('S1', write('a'));
  hand(next('read'));
  hand(next('value'));
  flying = [];
  invoke('S1', { type: 'read', key: 'a' });
  hand(next('read'));
  expect(hand(next('value'))).toMatch(/^S1 began to write back tag \(1, S1\), because the majority's replies differed/);
  expect(contents(next('write'))).toEqual(['the write-back of the read of a, request 3', 'a: tag (1, S1), value blue']);
  settle();
  invoke('S1', { type: 'read', key: 'a' });
  hand(next('read'));
  expect(hand(next('value'))).toMatch(/^S1 ended the read with tag \(1, S1\) and no write-back/);
});

test('a reply below the majority is counted once', () => {
  invoke('S1', { type: 'read', key: 'wide' });
  hand(next('read'));
  const value = next('value');
  expect(hand(value)).toBe('S1 counted it, 2 replies so far, and waited, because a majority is 3.');
  expect(hand(value)).toMatch(/^S1 did not count the reply/);
});

test('the sentence about a list names the request that it is true of', () => {
  invoke('S1', write('a'), write('b'));
  while (!next('write')) hand(flying[0]!);
  expect(hand(next('write'))).toMatch(/^For a, the first of 2 requests, S\d stored/);
});

test('a request and its reply have the origin of the node that asked', () => {
  const originOf = ({ from, message }: Flying) => nodes.get(from)!.narrator.originOf(message);
  invoke('S1', { type: 'read', key: 'a' });
  const first = next('read');
  hand(first);
  expect(originOf(next('value'))).toBe(originOf(first));
  settle();
  invoke('S2', { type: 'read', key: 'a' });
  expect(originOf(next('read'))).not.toBe(originOf(first));
});
