import { expect, test } from '@jest/globals';
import { encoded } from '@synod/kernel/testing';
import { registerKeys, registerRecordCodec, type RegisterRecord } from '../replica/records.js';
import { DiskKeeper } from './disk-keeper.js';

const disks = { former: 'a'.repeat(16), recovered: 'b'.repeat(16), empty: 'c'.repeat(16) };
const claim = { node: 'S1', version: 1, disk: disks.recovered, address: 'S1', done: true, isClaim: true };

/** The operator of a cluster that has stored the claim. S1 runs as a member on the given disk. */
function keeperOf(identity: string, { hasClaim }: { hasClaim: boolean }) {
  const own: RegisterRecord = { kind: 'node', identity, incarnation: 'run', standing: 'member' };
  const records = new Map([[registerKeys.node, encoded(registerRecordCodec, own)]]);
  if (hasClaim) {
    records.set(registerKeys.replacement('S1'), encoded(registerRecordCodec, { kind: 'replacement', ...claim }));
  }
  const simulation = { durable: () => records, disk: () => ({ cut: false }) };
  const keeper = new DiskKeeper({ simulation, wasReplaced: () => false } as never, []);
  keeper.stored(claim);
  return keeper;
}

test('the empty disk of a node without keys is left running, although it has stored the claim of an earlier one', () => {
  expect(keeperOf(disks.empty, { hasClaim: true }).isToBeGivenUp('S1')).toBe(false);
});

test('a disk from before the claim is exchanged, and the disk that has made the claim is not', () => {
  expect(keeperOf(disks.former, { hasClaim: false }).isToBeGivenUp('S1')).toBe(true);
  expect(keeperOf(disks.recovered, { hasClaim: true }).isToBeGivenUp('S1')).toBe(false);
});
