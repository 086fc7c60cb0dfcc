import { describe, expect, test } from '@jest/globals';
import { Effects } from '@synod/kernel';
import { DiskRegistration } from './disk-registration.js';
import { Membership } from './membership.js';
import { paxosKeys } from '../encoding/records.js';
import type { LogProtocol } from '../replicated-log.js';
import { Cluster } from '../../test/cluster.js';

const ballot = { round: 0, server: 'S1' };
const effects = () => new Effects<LogProtocol<string>>();

function registrationOf(members: readonly string[]): DiskRegistration<string> {
  const membership = new Membership<string>('S1', members);
  return new DiskRegistration<string>({ self: 'S1', members, random: () => 0.5, membership });
}

function fresh(members: readonly string[]) {
  const registration = registrationOf(members);
  registration.begin(effects());
  const confirm = (from: string, identity = '8000000080000000') =>
    registration.acquainted(from, { type: 'acquainted', ballot, height: 0, identity }, effects());
  return { registration, confirm };
}

test.each([
  [1, 0],
  [2, 1],
  [3, 2],
  [4, 2],
  [5, 3],
  [7, 4],
])('of %i servers a new disk takes part once %i others know it: a majority of the others', (servers, needed) => {
  const members = Array.from({ length: servers }, (_, i) => `S${i + 1}`);
  const { registration, confirm } = fresh(members);
  for (let known = 0; known < needed; known++) {
    expect(registration.ready).toBe(false);
    confirm(`S${known + 2}`);
    confirm(`S${known + 2}`); // counts once
  }
  expect(registration.ready).toBe(true);
});

test('the identity is durable before anybody is told', () => {
  const registration = registrationOf(['S1', 'S2', 'S3']);
  const first = effects();
  registration.begin(first);
  registration.introduce(['S2'], first);
  expect(first.persist.map(({ key }) => key)).toEqual([paxosKeys.identity]);
  expect(first.send.map(({ to, message }) => [to, message.type])).toEqual([['S2', 'introduce']]);
});

test('a server remembers the first identity of a peer, durably, and names it to any later one', () => {
  const { registration } = fresh(['S1', 'S2', 'S3']);
  const answers = ['aaaa', 'bbbb'].map((identity) => {
    const step = effects();
    registration.introduced('S2', { type: 'introduce', ballot, height: 0, identity, established: false }, step);
    const [sent] = step.send;
    return [step.persist.length, sent!.message.type === 'acquainted' && sent!.message.identity];
  });
  expect(answers).toEqual([
    [1, 'aaaa'],
    [0, 'aaaa'],
  ]);
});

test('a disk that a peer does not know stops the server', () => {
  const { confirm } = fresh(['S1', 'S2', 'S3']);
  expect(() => confirm('S2', 'another')).toThrow('S1 starts with a disk that S2 does not know');
});

test('a disk that a block names before it has taken part waits for that block', () => {
  const { registration } = fresh(['S1', 'S2', 'S3']);
  for (const from of ['S2', 'S3']) {
    const identity = '8000000080000000';
    registration.acquainted(from, { type: 'acquainted', ballot, height: 7, identity }, effects());
  }
  expect([registration.ready, registration.waits]).toEqual([false, true]);
});

describe('a server takes part in one life only of those that a lost disk separates, whoever is in reach', () => {
  const reach: [string, string][] = [
    ['S2 S3 S4', 'S3 S4 S5'],
    ['S2 S3 S4 S5', 'S4 S5'],
    ['S3 S4 S5', 'S2 S3 S4 S5'],
    ['S2 S3', 'S4 S5'],
  ];
  test.each(reach)('%s before, %s after', (before, after) => {
    const stopped: string[] = [];
    const cluster = new Cluster({
      seed: 1,
      servers: 5,
      reach: ['S1', ...before.split(' ')],
      expected: ({ message }) => message.startsWith('S1 starts with a disk that') && stopped.push(message) > 0,
    });
    const { simulation } = cluster;
    const isReady = () =>
      simulation.isUp('S1') && cluster.ask('S1', { type: 'append', value: 'kept' }).type === 'appended';
    const wasReady = isReady();
    simulation.crash('S1');
    simulation.loseDisk('S1');
    simulation.partition([['S1', ...after.split(' ')]]);
    simulation.restart('S1');
    simulation.run({ for: 3000 });
    expect([wasReady, isReady()]).toEqual([before.length > 5, false]);
    expect(stopped.length).toBe(wasReady ? 1 : 0);
  });
});
