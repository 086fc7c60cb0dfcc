// A, B and C hold one register, and C and D another. C and D start on empty disks, so only their former disks have it.
import { describe, expect, test } from '@jest/globals';
import { historyRecord } from '@synod/kernel';
import { DiskSearch, type Bound } from '@synod/simulator/internal/testing/disk-search';
import { registerSubject } from '../test/disk-search/register-subject.js';
import { StagedGroup } from '../test/staged-group.js';

function serving(file: string, seed: number): StagedGroup {
  const group = new StagedGroup(file, seed);
  group.checkServes();
  return group;
}

function startEmpty(group: StagedGroup, lost: string): void {
  group.run(
    group.nodes.filter((node) => !lost.includes(node)),
    0,
  );
  for (const node of lost) group.simulation.loseDisk(node);
  group.run(group.nodes);
}

test('two empty disks do not recover from each other when one gets the cluster id from a third node', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const group = serving('ABC/CD', seed);
    // The replacement of A gives the others a configuration to send, from which C takes the cluster id.
    startEmpty(group, 'A');
    startEmpty(group, 'CD');
    const hasOldId = group.idOf('D').some((disk) => group.idOf('B').includes(disk));
    expect({ seed, hasOldId }).toEqual({ seed, hasOldId: false });
    expect(group.write()).toBe('ABC');
  }
});

describe('the limits that docs/reference/guarantees.md names', () => {
  test('an empty disk copies old data from the superseded disk of its only peer', () => {
    const bound: Bound = { founders: ['A', 'B'], disks: { A: ['empty'], B: ['empty'] } };
    const search = new DiskSearch(registerSubject({ firstFile: 'AB' }), bound);
    expect(() => search.follow(['A1 B0', 'A0 B1'])).toThrow('reads 1 after the write of 2');
  });

  test('a chain gets two cluster ids if it loses a disk between the stages of its first start', () => {
    const group = new StagedGroup('AB/BC/CD/DE', 1);
    group.run('ABC');
    group.run([], 0);
    group.simulation.loseDisk('C');
    group.run('CDE');
    expect(historyRecord.differ(group.idOf('A'), group.idOf('E'))).toBe(true);
  });

  test('a chain loses a key if its replicas lose their disks before their neighbour has started', () => {
    const group = new StagedGroup('AB/BC/CD', 1);
    group.run('ACD');
    expect(group.write()).toBe('CD');
    group.run('AB', 0);
    for (const node of 'CD') group.simulation.loseDisk(node);
    for (const running of ['AB', 'ABC']) group.run(running);
    expect(() => group.checkServes()).toThrow('has lost a write');
  });
});
