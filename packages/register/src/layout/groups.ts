// A group is a set of nodes that shared keys connect, directly or through other nodes. Each initial group bootstraps by
// itself, and so has its own cluster id. Ids are therefore compared only within a group. A group that a later layout
// adds or splits off shares an existing id.
import { historyRecord, SynodError, type NodeId } from '@synod/kernel';
import type { Peer } from '../messages.js';
import type { LayoutReport } from '../protocol.js';
import { replicasOf } from '../replica-set.js';
import { holdsKeys, movesBetween, setsIn, stageOf, type Layout, type Placement } from './layout.js';

export type Group = ReadonlySet<NodeId>;

/** A placement of keys, together with the previous placement while a change of layout is in progress. */
type Arrangement = Placement & Pick<Layout, 'previous'>;

/** Joins the lists that share a node, and returns the group of each node that is in any of them. */
export function groupsAmong(lists: readonly (readonly NodeId[])[]): Map<NodeId, Group> {
  const groups = new Map<NodeId, Group>();
  for (const list of lists) {
    const joined = new Set(list.flatMap((node) => [...(groups.get(node) ?? [node])]));
    for (const node of joined) groups.set(node, joined);
  }
  return groups;
}

/** The group of each node that has keys. Keys that move connect their old replicas with their new ones. */
export function groupsOf(layout: Arrangement): Map<NodeId, Group> {
  const { previous } = layout;
  if (!previous) return groupsAmong(setsIn(layout).map(replicasOf));
  const lists = movesBetween(previous, layout).map(({ from, to }) =>
    [from, to].flatMap((set) => (set ? replicasOf(set) : [])),
  );
  // A group that consists only of new nodes does not bootstrap, so it must take an existing cluster id. It is joined
  // with the first replica set of the previous layout, so that all its nodes take the same id.
  const formerSets = setsIn(previous).map(replicasOf);
  const formerReplicas = new Set(formerSets.flat());
  const groups = new Set(groupsAmong(lists).values());
  const newGroups = [...groups].filter((group) => ![...group].some((node) => formerReplicas.has(node)));
  const withFirstSet = newGroups.map((group) => [...group, ...(formerSets[0] ?? [])]);
  return groupsAmong([...lists, ...withFirstSet]);
}

/**
 * Whether the layout names a disk for some of the nodes in `disks`, but matches none of the given disks. The layout may
 * then have been chosen with the disks of another bootstrap of their group, in which case the keys on the given disks
 * were never sealed or copied.
 */
export function namesOtherDisks(layout: Layout, disks: readonly Peer[]): boolean {
  const named = [...layout.nodes, ...(layout.previous?.nodes ?? []), ...(layout.replaced ?? [])];
  const matches = named.flatMap(({ id, disk }) => {
    const known = disks.find(({ node }) => node === id);
    return known && disk !== undefined ? [known.identity === disk] : [];
  });
  return matches.length > 0 && !matches.includes(true);
}

/**
 * Throws `SynodError` `refused` if two nodes of one group report different cluster ids, or if a node and its peers have
 * bootstrapped again on other disks than the layout names.
 */
export function refuseOtherLineages(layout: Layout, reports: readonly LayoutReport[]): void {
  const formerHolders = layout.previous ?? layout;
  const conflict = conflictIn(layout, formerHolders, reports);
  if (conflict) throw strangerIn(formerHolders, conflict);

  const current = reports.filter((report) => stageOf(report.layout) >= stageOf(layout));
  for (const { node, disk, peers, isEmpty, founding = [] } of reports) {
    const isVouchedFor = current.some((other) => other.founding?.some((one) => founding.includes(one)));
    if (isEmpty || founding.length === 0 || isVouchedFor) continue;
    if (!namesOtherDisks(layout, [{ node, identity: disk }, ...peers])) continue;
    const advice = 'Mount their former disks, or see docs/operating/backups.md#a-lost-majority';
    throw new SynodError('refused', `${node} and its peers have bootstrapped again on other disks. ${advice}`);
  }
}

/** Throws `SynodError` `refused` if the change would put nodes with different cluster ids into one group. */
export function refuseJoiningLineages(current: Layout, target: Placement, reports: readonly LayoutReport[]): void {
  const conflict = conflictIn({ ...target, previous: current }, current, reports);
  if (!conflict) return;
  if (!holdsKeys(current, conflict.other)) throw strangerIn(current, conflict);
  const problem = `this file connects ${conflict.member} and ${conflict.other}, whose groups have bootstrapped separately`;
  const advice =
    'To join them, stop the clients, run `synod backup`, stop all servers, and run `synod restore` with this file for each of them ' +
    '(docs/operating/membership.md#separate-groups)';
  throw new SynodError('refused', `${problem}; nothing was changed. ${advice}`);
}

/** Two nodes of one group with different cluster ids. */
interface Conflict {
  readonly member: NodeId;
  readonly other: NodeId;
}

/**
 * Finds two nodes of one group with different cluster ids. If only one of them has keys in `holders`, that one is the
 * `member`.
 */
function conflictIn(layout: Arrangement, holders: Placement, reports: readonly LayoutReport[]): Conflict | undefined {
  const groups = groupsOf(layout);
  const withKeys = reports.filter(({ node }) => holdsKeys(holders, node));
  for (const { node, founding = [] } of new Set([...withKeys, ...reports])) {
    const isOfOtherLineage = (report: LayoutReport): boolean =>
      groups.get(node)?.has(report.node) === true && historyRecord.differ(founding, report.founding ?? []);
    const other = reports.find(isOfOtherLineage);
    if (other) return { member: node, other: other.node };
  }
  return undefined;
}

function strangerIn(holders: Placement, { member, other }: Conflict): SynodError {
  const advice = holdsKeys(holders, other)
    ? 'Start the one that is wrong on the data directory that it had in this cluster, or replace it'
    : 'It holds no keys in this cluster: move its data directory aside, and start it again with this file';
  return new SynodError('refused', `${other} has another cluster id than ${member}. ${advice}`);
}
