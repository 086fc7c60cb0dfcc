// The cases of the search over disks that take seconds. disk-search.disks.test.ts has the longer ones.
// `A1` is the second disk of the node A. test/disk-search/files.ts explains the names of files and changes.
import { describe, expect, test } from '@jest/globals';
import { DiskSearch, type Bound } from '@synod/simulator/internal/testing/disk-search';
import { fileOf } from '../test/disk-search/files.js';
import type { Starts } from '../test/disk-search/register-servers.js';
import { bootstrapSubject, registerSubject } from '../test/disk-search/register-subject.js';

const foundersOf = (firstFile: string) => fileOf(firstFile).nodes.map(({ id }) => id);
const twoLost = { 'two nodes have no filled disk': 0.05 };

test('no sequence of starts of two nodes with further empty disks loses a write, refuses the latest disk or stops for good', () => {
  const bound: Bound = { founders: ['A', 'B', 'C'], disks: { A: ['empty', 'empty'], B: ['empty'] } };
  const report = new DiskSearch(registerSubject(), bound).exhaust();
  expect(report.refused).toBeGreaterThan(0);
});

const searchesOfShapes: [string, Omit<Bound, 'founders'> & Starts & { readonly firstFile: string }][] = [
  [
    'a replacement whose node loses its keys and gets them again (large)',
    {
      firstFile: 'ABC',
      disks: { A: ['replacement'], D: ['empty'] },
      changes: ['BD,AC', 'ABD,C'],
      after: ['A1 C0 replace A', 'A0 B0 D0 apply BD,AC', 'B0 C0 without B-C'],
      brokenLinks: 1,
    },
  ],
  [
    'a power cut after a vote of servers without keys (large)',
    {
      firstFile: 'A,BC',
      disks: { C: ['empty'] },
      changes: ['AB,C losing A', 'AC,B'],
      cuts: 1,
      mayFoundAgain: ['B', 'C'],
    },
  ],
  [
    'two groups, of which one gains a node and loses a disk (large)',
    {
      firstFile: 'AB/C',
      disks: { A: ['empty'], D: ['empty'] },
      changes: ['ABD/C'],
      ceilings: twoLost,
    },
  ],
  [
    'a command that stalls with its choice while both nodes that have accepted it lose their disks',
    {
      firstFile: 'ABC',
      disks: { A: ['empty'], B: ['empty'] },
      changes: ['CAB slowly', 'BCA', 'resume'],
      after: ['A0 B0 apply CAB slowly', 'A1 B0 C0', 'A1 B1 C0'],
    },
  ],
  [
    'two lost disks in a set of two, and a replacement on a directory that has run',
    { firstFile: 'CD/ABC', disks: { C: ['reused'], D: ['empty'] }, losesFirstDisk: ['C', 'D'], ceilings: twoLost },
  ],
  [
    'two lost disks in a set of two, which meet before they learn the layout',
    {
      firstFile: 'CD/ABC',
      disks: { C: ['reused'], D: ['empty'] },
      changes: ['CD/ABC/ABC'],
      after: ['A0 B0 C0 D0 apply CD/ABC/ABC', 'C1 D1'],
      losesFirstDisk: ['C', 'D'],
      fetches: false,
      ceilings: twoLost,
    },
  ],
  [
    'two lost disks in a set of two, after a recovery in the other set',
    {
      firstFile: 'CD/ABC',
      disks: { A: ['empty'], C: ['empty'], D: ['empty'] },
      after: ['A1 B0 C0 D0'],
      losesFirstDisk: ['A', 'C', 'D'],
    },
  ],
];

describe('no sequence of starts on several replica sets loses a write, stops serving or gives two layouts one number', () => {
  test.each(searchesOfShapes)('with %s', (_, { firstFile, fetches, ...bound }) => {
    const report = new DiskSearch(registerSubject({ firstFile, fetches }), {
      founders: foundersOf(firstFile),
      ...bound,
    }).exhaust();
    expect(report.written).toBeGreaterThan(1);
  });
});

describe('no order of first starts gives a chain of replica sets two cluster ids, or keeps it from serving', () => {
  test.each(['AB/BC/CD', 'BC/AB/CD'])('with the sets %s', (firstFile) => {
    const bound: Bound = { founders: foundersOf(firstFile), disks: {}, beginsBlank: true };
    const report = new DiskSearch(bootstrapSubject(firstFile), bound).exhaust();
    expect(report.written).toBeGreaterThan(1);
  });
});
