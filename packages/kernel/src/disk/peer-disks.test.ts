import { expect, test } from '@jest/globals';
import type { Admission } from './disk-contract.js';
import type { Clock } from '../ports.js';
import { PeerDisks } from './peer-disks.js';
import { RollbackDetector } from './rollback-detector.js';

/** Greets A, which knows that the disk `old` of B is superseded. */
function greetWith(admission: Admission) {
  const disks = new PeerDisks({
    self: 'A',
    detector: new RollbackDetector({ disk: 'a', incarnation: 1n, recovered: 0 }, undefined),
    history: undefined,
    machine: { isSuperseded: (_peer, identity) => identity === 'old' },
    clock: {} as Clock,
    write: () => true,
  });
  disks.stop();
  const refusal = disks.greet('B', { disk: 'b', incarnation: 2n, recovered: 0, earlier: [], admission });
  return { refusal, claim: disks.claimOf('B') };
}

test('a superseded disk that this node had admitted is refused', () => {
  expect(greetWith({ identity: 'old', by: ['A'] }).refusal).toMatch(/has superseded this one/);
});

test('a disk that only a layout admits is not refused, but its messages carry its identity', () => {
  expect(greetWith({ identity: 'old', by: [], namedTo: ['A'] })).toEqual({ refusal: undefined, claim: 'old' });
});

test('a disk that may not serve with this node claims nothing', () => {
  expect(greetWith({ identity: 'new', by: ['C'], namedTo: ['D'] })).toEqual({ refusal: undefined, claim: undefined });
});

test('the claims of listed servers are kept however many there are, and those of strangers are not', () => {
  const listed = [...'BCDEFGHI'];
  const strangers = [...'JKLMNOPQ'];
  const disks = new PeerDisks({
    self: 'A',
    detector: new RollbackDetector({ disk: 'a', incarnation: 1n, recovered: 0 }, undefined),
    history: undefined,
    machine: {
      clusterView: () => ({ role: 'voter', members: ['A'], voters: ['A'], vacant: [], admittedBy: [], listed }),
    },
    clock: {} as Clock,
    write: () => true,
  });
  disks.stop();
  for (const peer of [...listed, ...strangers]) {
    const admission = { identity: peer, by: ['A'] };
    disks.greet(peer, { disk: peer, incarnation: 2n, recovered: 0, earlier: [], admission });
  }
  expect([...listed, ...strangers].flatMap((peer) => disks.claimOf(peer) ?? []).join('')).toBe('BCDEFGHINOPQ');
});
