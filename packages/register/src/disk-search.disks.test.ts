// `A1` is the second disk of the node A. test/disk-search/files.ts explains the names of files and changes.
import { describe, expect, test } from '@jest/globals';
import { DiskSearch, type Bound } from '@synod/simulator/internal/testing/disk-search';
import { fileOf } from '../test/disk-search/files.js';
import type { Starts } from '../test/disk-search/register-servers.js';
import { registerSubject } from '../test/disk-search/register-subject.js';

type Search = Omit<Bound, 'founders'> & Starts;

const longestMs = 1_800_000;
/** A lost disk beside a node that has never started is such a pair too. */
const twoLost = { 'two nodes have no filled disk': 0.05 };
const afterMoveWithoutD = { changes: ['ACD'], after: ['A0 B0 C0 apply ACD'], retired: ['B'], ceilings: twoLost };

const searches: [string, Search][] = [
  ['a power cut in the middle of a recovery', { disks: { A: ['empty'], B: ['empty'] }, cuts: 1, ceilings: twoLost }],
  [
    'a replacement beside empty disks',
    {
      disks: { A: ['empty', 'replacement'], B: ['empty'] },
      // Two empty founders may replace a third that they have never met.
      ceilings: { ...twoLost, 'empty disks found a second history': 0.002 },
    },
  ],
  ['a snapshot of a volume', { disks: { A: ['empty', 'snapshot'], B: ['empty'] } }],
  ['one node that is restored from a backup', { disks: { A: ['restored'], B: ['empty'], C: ['empty'] } }],
  ['a move at any time', { disks: { A: ['empty'], D: ['empty'] }, changes: ['ACD'], ceilings: twoLost }],
  [
    'a move at any time, with the new file in use before it',
    { disks: { A: ['empty'], D: ['empty'] }, changes: ['ACD'], laterFile: 'last', ceilings: twoLost },
  ],
  [
    'a node that was added while it was missing, and an empty disk for each node',
    { disks: { A: ['empty'], C: ['empty'], D: ['empty', 'empty'] }, ...afterMoveWithoutD },
  ],
  [
    'a missing node, and empty disks that start with the new file',
    { disks: { A: ['empty'], D: ['empty', 'empty'] }, laterFile: 'last', ...afterMoveWithoutD },
  ],
  ['a missing node, and a replacement', { disks: { C: ['replacement'], D: ['empty', 'empty'] }, ...afterMoveWithoutD }],
  [
    'a missing node, and two replacements',
    { disks: { A: ['replacement'], C: ['replacement'], D: ['empty', 'empty'] }, ...afterMoveWithoutD },
  ],
  [
    'a node that is added after two recoveries',
    {
      disks: { A: ['empty'], B: ['empty'], D: ['empty'] },
      changes: ['ABCD'],
      after: ['A1 B0 C0', 'A1 B1 C0', 'A1 B1 C0 D0 apply ABCD'],
    },
  ],
  [
    'a layout that is chosen after a recovery, and so names a superseded disk',
    {
      disks: { A: ['empty'], D: ['empty', 'empty'] },
      changes: ['ABCD', 'ABCD'],
      cuts: 1,
      // The power fails when two nodes have accepted the layout. The command is repeated after A has recovered.
      after: ['A0 B0 C0 D0 apply ABCD cut 8', 'A1 B0 C0', 'B0 C0 apply ABCD'],
      ceilings: twoLost,
    },
  ],
];

describe('no sequence of starts on the disks of three founders loses a write, refuses the latest disk or stops for good', () => {
  test.each(searches)(
    'with %s',
    (name, { laterFile, ...bound }) => {
      const report = new DiskSearch(registerSubject({ laterFile }), { founders: ['A', 'B', 'C'], ...bound }).exhaust();
      process.stderr.write(`${name}: ${JSON.stringify(report)}\n`);
      expect(report.refused).toBeGreaterThan(0);
    },
    longestMs,
  );
});

const searchesOfShapes: [string, Search & { readonly firstFile: string }][] = [
  [
    'a layout that is relayed to a node which could form a majority with a replaced disk',
    {
      firstFile: 'ABC/BCD/BCE',
      disks: { A: ['replacement'] },
      changes: ['ABE/BCD/BCE slowly', 'resume'],
      after: ['A0 B0 C0 D0 E0 apply ABE/BCD/BCE slowly', 'A1 B0 C0 replace A', 'A1 B0 C0 apply resume'],
      retired: ['C'],
      fetches: false,
      cuts: 1,
      brokenLinks: 1,
    },
  ],
  [
    'servers without keys that are a majority, and lose their disks',
    {
      firstFile: 'A,BC',
      disks: { B: ['empty'], C: ['empty'] },
      changes: ['AB,C losing A', 'AC,B'],
      mayFoundAgain: ['B', 'C'],
    },
  ],
  [
    'a group that is a majority, and loses all its disks',
    {
      firstFile: 'A/BC',
      disks: { B: ['empty'], C: ['empty'] },
      changes: ['A/BC/A losing A', 'A/BC/B'],
      mayFoundAgain: ['B', 'C'],
    },
  ],
  [
    'a command that stalls with its choice, and two lost disks at any time',
    {
      firstFile: 'ABC',
      disks: { A: ['empty'], B: ['empty'] },
      changes: ['CAB slowly', 'BCA', 'resume'],
      after: ['A0 B0 apply CAB slowly'],
      ceilings: twoLost,
    },
  ],
  [
    'two replacements on directories that have run, in a set of two',
    {
      firstFile: 'CD/ABC',
      disks: { C: ['reused'], D: ['reused'] },
      losesFirstDisk: ['C', 'D'],
      ceilings: twoLost,
    },
  ],
  [
    'a recovery and a replacement while a link fails',
    { firstFile: 'ABC', disks: { A: ['empty', 'replacement'] }, brokenLinks: 1, ceilings: twoLost },
  ],
];

describe('no sequence of starts on several replica sets loses a write, stops serving or gives two layouts one number', () => {
  test.each(searchesOfShapes)(
    'with %s',
    (name, { firstFile, fetches, ...bound }) => {
      const founders = fileOf(firstFile).nodes.map(({ id }) => id);
      const report = new DiskSearch(registerSubject({ firstFile, fetches }), { founders, ...bound }).exhaust();
      process.stderr.write(`${name}: ${JSON.stringify(report)}\n`);
      expect(report.written).toBeGreaterThan(1);
    },
    longestMs,
  );
});
