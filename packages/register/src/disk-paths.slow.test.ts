// Paths on which the search over disks has found a fault. `A1` is the second disk of the node A.
import { describe, expect, test } from '@jest/globals';
import {
  DiskSearch,
  type Bound,
  type SearchSubject,
  type Servers,
} from '@synod/simulator/internal/testing/disk-search';
import { registerSubject } from '../test/disk-search/register-subject.js';
import type { RegisterProtocol } from './protocol.js';

describe('a node that was missing when it was added', () => {
  const bound: Bound = {
    founders: ['A', 'B', 'C'],
    disks: { A: ['empty'], C: ['empty'], D: ['empty', 'empty'] },
    changes: ['ACD'],
  };
  const follow = (subject: SearchSubject<RegisterProtocol>, path: string, disks = bound.disks): void => {
    const steps = ['A0 B0 C0 apply ACD', ...path.split(' ; ')];
    for (const seed of [1, 2, 3, 4])
      expect(new DiskSearch(subject, { ...bound, disks, seed }).follow(steps).changed).toBe(1);
  };

  test('gets no second disk through the confirmations of empty stand-ins', () => {
    follow(registerSubject({ laterFile: 'last' }), 'C0 D0 ; A1 D0 ; C0 D0 ; A0 D1 ; C1 D1 ; A0 D1');
    follow(registerSubject(), 'A0 C1 D0 ; A1 C0 D1');
  });

  test('gets no second disk through stand-ins that it has met before it knew the layout', () => {
    follow(registerSubject({ laterFile: 'last' }), 'A1 D0 ; C1 D1 ; C0 D0 ; A0 D1');
  });

  test('helps no lost disk to recover before it has claimed its own place', () => {
    follow(registerSubject(), 'A1 C0 D0 ; A0 C1 D1');
  });

  test('helps no two replacements to form two majorities', () => {
    const disks: Bound['disks'] = { A: ['replacement'], C: ['replacement'], D: ['empty', 'empty'] };
    follow(registerSubject(), 'A1 C0 D0 replace A ; A0 C1 D1 replace C', disks);
  });
});

test.each(['A0 B0 C2', 'A0 B0'])(
  'a node that recovered, lost its keys and then its disk gets keys again from %s',
  (running) => {
    const bound: Bound = { founders: ['A', 'B', 'C'], disks: { C: ['empty', 'empty'] }, changes: ['AB,C', 'CAB'] };
    const path = ['A0 B0 C1', 'A0 B0 C1 apply AB,C', 'A0 B0 C2', `${running} apply CAB`, 'A0 B0 C2', 'A0 B0 C2 heal'];
    expect(new DiskSearch(registerSubject(), bound).follow(path).changed).toBe(2);
  },
);

test('a replacement whose node has lost its keys copies when a later layout gives them back', () => {
  const disks: Bound['disks'] = { A: ['replacement'], D: ['empty'] };
  const bound: Bound = { founders: ['A', 'B', 'C'], disks, changes: ['BD,AC', 'ABD,C'], brokenLinks: 1 };
  const path =
    'A1 C0 replace A ; A0 B0 D0 apply BD,AC ; B0 C0 without B-C ; A0 B0 D0 apply ABD,C ; A0 B0 ; A1 C0 D0 ; A1 B0 C0 D0 heal';
  expect(new DiskSearch(registerSubject(), bound).follow(path.split(' ; ')).changed).toBe(2);
});

describe('the search over disks', () => {
  const bound: Bound = { founders: ['A', 'B', 'C'], disks: { A: ['empty'] } };
  type Change = (servers: Servers<RegisterProtocol>) => void;

  function search(change: Change): DiskSearch<RegisterProtocol> {
    const subject = registerSubject();
    const create: typeof subject.create = (world) => {
      const servers = subject.create(world);
      change(servers);
      return servers;
    };
    return new DiskSearch({ ...subject, create }, bound);
  }

  test('visits recoveries and refusals, and runs no step whose effect it knows', () => {
    const report = search(() => {}).exhaust();
    expect(report.admitted).toBeGreaterThan(0);
    expect(report.refused).toBeGreaterThan(0);
    expect(report.runs).toBeLessThan(report.steps);
  });

  test.each<[string, Change, string]>([
    [
      'no read is answered',
      (servers) => (servers.read = () => {}),
      'two nodes have no filled disk, which the bound does not allow',
    ],
    ['no write is answered', (servers) => (servers.write = () => {}), 'a write at A, where a read works'],
    ['writes are not stored', (servers) => (servers.write = (_node, _value, done) => done()), 'reads 0 after'],
  ])('fails if %s', (_, change, fault) => {
    expect(() => search(change).exhaust()).toThrow(fault);
  });
});
