import { describe, expect, test } from '@jest/globals';
import { fileOf } from '../../test/disk-search/files.js';
import { LayoutNodes } from '../../test/layout-nodes.js';
import { incarnationOf, LoneNode } from '../../test/lone-node.js';
import type { LayoutReport } from '../protocol.js';
import { registerKeys } from '../replica/records.js';
import { groupsOf, refuseJoiningLineages, refuseOtherLineages } from './groups.js';
import { patternsIn, type Layout } from './layout.js';
import type { Poll } from './polls.js';

const isAccept = ({ request }: Poll) => request.proposal !== undefined;
const isSeal = ({ request }: Poll) => request.learn?.previous !== undefined;

test.each([
  ['AB/CD,E', undefined, ['AB', 'CD']],
  ['AB/CD/BC/EF', undefined, ['ABCD', 'EF']],
  ['AB/EF,CD', 'AB/CD,EF', ['AB', 'CDEF']],
  ['AB/CD/EF', 'AB/CD', ['ABEF', 'CD']],
])('the groups of %s, sealed after %s, are %j', (file, previous, expected) => {
  const groups = new Set(groupsOf({ ...fileOf(file), previous: previous ? fileOf(previous) : undefined }).values());
  expect([...groups].map((group) => [...group].sort().join('')).sort()).toEqual(expected);
});

/** The nodes' reports, with these cluster ids. A node without one is blank. */
function reportsOf(nodes: LayoutNodes, ids: Record<string, string>): LayoutReport[] {
  const reports = nodes.poll({ nodes: nodes.layoutAt('A').nodes, request: {} }, nodes.all);
  return reports.map((report) => ({ ...report, founding: [...(ids[report.node] ?? '')] }));
}

describe('a change is refused', () => {
  const current = fileOf('AB/CD,E');
  const ids = { A: 'ab', B: 'ab', C: 'cd', D: 'cd' };
  const joining =
    (file: string, more = {}) =>
    () =>
      refuseJoiningLineages(current, fileOf(file), reportsOf(new LayoutNodes(current), { ...ids, ...more }));

  test.each(['ABC/CD,E', 'AB/AB,CDE', 'AB/CD/AC,E', 'ABE/CDE'])('if %s joins two lineages', (file) => {
    expect(joining(file)).toThrow(/whose groups have bootstrapped separately/);
    expect(joining(file, { C: 'ab', D: 'ab' })).not.toThrow();
  });

  test('if it gives keys to a node that has an id of its own, and only then is an empty directory advised', () => {
    expect(joining('AB/CDE')).not.toThrow();
    expect(joining('AB/CDE', { E: 'e' })).toThrow(/^E has another cluster id than C. It holds no keys/);
    const mixed = reportsOf(new LayoutNodes(current), { ...ids, D: 'x' });
    expect(() => refuseOtherLineages(current, mixed)).toThrow(/on the data directory that it had/);
  });
});

describe('a group that has bootstrapped again', () => {
  function bootstrappedAgain(stops: (poll: Poll) => boolean) {
    const nodes = new LayoutNodes(fileOf('A/BC'));
    const command = nodes.command(fileOf('A/BC/A'), 'next');
    const poll = nodes.drive(command, nodes.all, stops) as Poll;
    const loseGroup = () => {
      for (const node of 'BC') nodes.startEmpty(node);
      nodes.run('BC');
    };
    return { nodes, command, poll, loseGroup };
  }

  test('has forgotten no choice, because it could make none alone', () => {
    const { nodes, command, poll } = bootstrappedAgain(isAccept);
    expect(nodes.drive(command, 'BC', isSeal, nodes.poll(poll, 'BC'))).toEqual(expect.any(String));
  });

  test('learns no layout that names its former disks, and the command says why', () => {
    const { nodes, poll, loseGroup } = bootstrappedAgain(isSeal);
    loseGroup();
    const reports = nodes.poll(poll, nodes.all);
    expect(reports.map(({ layout }) => layout.fingerprints.length)).toEqual([2, 1, 1]);
    const withIds = reportsOf(nodes, { A: 'a', B: 'bc', C: 'bc' });
    expect(() => refuseOtherLineages(poll.request.learn as Layout, withIds)).toThrow('have bootstrapped again');
  });
});

test('a node without keys is ready, and belongs to a history only once its group has sent it a layout', () => {
  const nodes = new LayoutNodes(fileOf('AB/CD,E'));
  const reportOfE = () => reportsOf(nodes, {}).at(-1)!;
  expect(nodes.drive(nodes.command(fileOf('AB/CD/A,E'), 'next'), nodes.all)).toMatchObject({ previous: undefined });
  nodes.run(nodes.all);
  expect(reportOfE()).toMatchObject({ isReady: true, isEmpty: true });

  nodes.poll(nodes.drive(nodes.command(fileOf('AB/CDE/A'), 'third'), nodes.all, isSeal) as Poll, nodes.all);
  nodes.run('ABE');
  expect(reportOfE()).toMatchObject({ isReady: false, isEmpty: true });
  nodes.run('CE');
  expect(reportOfE()).toMatchObject({ isReady: true, isEmpty: false });
});

test("a node passes a layout on only with its sender's replacements", () => {
  const first = fileOf('ABC/BCD/BCE');
  const options = { self: 'D', members: [...'BCD'], replicaSetOf: patternsIn(first), layouts: { first } };
  const node = new LoneNode(options).beKnown();
  node.step({ kind: 'link', peer: 'E', up: true });
  const layout = { ...fileOf('ABE/BCD/BCE'), fingerprints: [...first.fingerprints, 'next'] };
  const replacements = [{ node: 'A', version: 1, disk: incarnationOf(9), address: 'A', done: true }];
  node.deliver('B', { type: 'configuration', replacements, layout });
  const relayed = node.sent.filter(({ to }) => to === 'E').map(({ message }) => message);
  expect(relayed).toEqual([expect.objectContaining({ layout, replacements })]);
});

test('an empty disk with an outdated file learns that it has no keys any more, and is ready', () => {
  const nodes = new LayoutNodes(fileOf('ABC'));
  nodes.drive(nodes.command(fileOf('AB,C'), 'next'), nodes.all);
  nodes.run('ABC');
  nodes.startEmpty('C');
  nodes.run('ABC');
  expect(reportsOf(nodes, {})).toContainEqual(expect.objectContaining({ node: 'C', isReady: true, isEmpty: true }));
});

test('a node without keys takes later replacements too, but sends none that would be ignored', () => {
  const first = { ...fileOf('AB,C'), fingerprints: ['first'] };
  const layout = { ...first, fingerprints: ['first', 'next'] };
  const options = { replicaSetOf: patternsIn(first), replicaSets: first.registers, layouts: { first } };
  const node = new LoneNode({ self: 'C', members: ['C'], ...options });
  const replacement = { node: 'B', version: 1, disk: incarnationOf(7), address: 'B', done: true };
  node.deliver('B', { type: 'configuration', replacements: [], layout });
  node.deliver('B', { type: 'configuration', replacements: [replacement], layout });
  expect(node.stored.has(registerKeys.replacement('B'))).toBe(true);
  node.sent = [];
  node.deliver('A', { type: 'configuration', replacements: [], layout });
  expect(node.sent).toEqual([]);
});
