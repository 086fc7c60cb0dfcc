// The proposer of a change of layout. It does no IO, so that the command and the simulator run the same code: it yields
// a request for some nodes, and gets the reports of those that have answered. It keeps nothing that a rerun would need.
import { quorumSize, SynodError, type NodeId } from '@synod/kernel';
import type { LayoutCommand, LayoutReport } from '../protocol.js';
import { replicasOf } from '../replica-set.js';
import { hasMajority, nodesIn, numberOf, setsIn, stageOf, successorOf } from './layout.js';
import type { Layout, LayoutNode, Placement } from './layout.js';

export interface Poll {
  readonly nodes: readonly LayoutNode[];
  readonly request: Omit<LayoutCommand, 'type'>;
  /** Why the last attempt has failed. The caller pauses before it goes on, or gives up. */
  readonly problem?: string | undefined;
}

export type Polls<T> = Generator<Poll, T, readonly LayoutReport[]>;

export interface Target extends Placement {
  readonly fingerprint: string;
}

/** Finds the latest layout of a cluster, starting from one that it once had. */
export function* latestLayout(known: Layout, target: Placement): Polls<Layout> {
  for (let layout = known; ;) {
    const later = laterThan(layout, yield { nodes: nodesIn(layout, layout.previous, target), request: {} });
    if (!later) return layout;
    layout = later;
  }
}

/**
 * Takes a cluster from its latest layout to the target, and returns the open layout. It first finishes a change that is
 * in progress. Throws `SynodError` `refused` if another change was chosen instead.
 *
 * @param nonce - Makes the ballots of this run unique.
 */
export function* changeLayout(latest: Layout, target: Target, nonce: string): Polls<Layout> {
  const current = latest.previous ? yield* open(latest) : latest;
  if (current.fingerprints.at(-1) === target.fingerprint) return yield* spread(current, nodesIn(current, target));
  const chosen = yield* choose(current, target, nonce);
  const layout = yield* open(chosen);
  if (layout.fingerprints[numberOf(current) + 1] === target.fingerprint) return layout;
  const advice = 'this file was not applied; check the new plan and run the command again';
  throw new SynodError('refused', `another change became layout ${numberOf(current) + 1}: ${advice}`);
}

/** One instance of Paxos among the nodes of an open layout. Returns a later layout. */
function* choose(learn: Layout, target: Target, nonce: string): Polls<Layout> {
  const isCurrent = ({ layout }: LayoutReport): boolean =>
    stageOf(layout) === stageOf(learn) && layout.fingerprints[0] === learn.fingerprints[0];
  const voters = (reports: readonly LayoutReport[]): LayoutReport[] =>
    undisputed(reports).filter((report) => report.isReady && isCurrent(report) && lists(learn, report.node));
  for (let problem: string | undefined; ; problem ??= `no majority of ${idsOf(learn)} has agreed to the change`) {
    const reports = yield { nodes: nodesIn(learn, target), request: { learn }, problem };
    const later = laterThan(learn, reports);
    if (later) return later;
    const newcomers = reports.filter(({ node }) => !lists(learn, node));
    for (const newcomer of newcomers) refuseForeign(newcomer, learn);
    const usable = [...voters(reports), ...newcomers];
    // A change that was accepted before may need nodes that this one does not, so it is not held back.
    problem = reports.some(({ accepted }) => accepted) ? undefined : lackIn([learn, target], usable, 'is ready');
    if (problem) continue;

    const round = Math.max(0, ...reports.map(({ promised }) => parseInt(promised) || 0)) + 1;
    const ballot = `${String(round).padStart(9, '0')}-${nonce}`;
    const replies = yield { nodes: learn.nodes, request: { learn, ballot } };
    const promises = voters(replies).filter(({ promised }) => promised === ballot);
    if (!isQuorum(learn, promises)) continue;
    const [highest] = promises.flatMap(({ accepted }) => accepted ?? []).sort((a, b) => (a.ballot < b.ballot ? 1 : -1));
    problem = highest ? undefined : lackIn([learn, target], usable, 'is ready');
    if (problem) continue;
    const proposal = highest?.layout ?? successorOf(learn, withDisks(target, usable), target.fingerprint);

    const nodes = learn.nodes.filter(({ id }) => promises.some(({ node }) => node === id));
    const votes = voters(yield { nodes, request: { learn, ballot, proposal } }).filter(
      ({ accepted, disk }) => accepted?.ballot === ballot && promises.some((promise) => promise.disk === disk),
    );
    if (isQuorum(learn, votes)) return proposal;
  }
}

/** Seals a chosen layout, waits until a majority of each new set has copied, and opens it. */
function* open(chosen: Layout): Polls<Layout> {
  const nodes = nodesIn(chosen, chosen.previous);
  for (let problem: string | undefined; chosen.previous;) {
    const reports = yield { nodes, request: { learn: chosen }, problem };
    const later = laterThan(chosen, reports);
    if (later) return yield* later.previous ? open(later) : spread(later, nodesIn(later, chosen, chosen.previous));
    const copied = undisputed(reports).filter(({ layout, hasCopied }) => hasCopied && isSame(layout, chosen));
    problem = lackIn([chosen], copied, 'has copied its keys');
    if (!problem) break;
  }
  return yield* spread({ ...chosen, previous: undefined }, nodes);
}

/** Teaches an open layout to all nodes that answer, and to at least a majority of each set. */
function* spread(learn: Layout, nodes: readonly LayoutNode[]): Polls<Layout> {
  for (let problem: string | undefined; ;) {
    const reports = yield { nodes, request: { learn }, problem };
    const informed = reports.filter(({ layout }) => isSame(layout, learn) || isLater(layout, learn));
    problem = lackIn([learn], informed, `has layout ${numberOf(learn)}`);
    if (!problem) return learn;
  }
}

/** Leaves out the disks that another node does not take for the current ones. They may have been replaced since. */
function undisputed(reports: readonly LayoutReport[]): LayoutReport[] {
  const named = reports.flatMap(({ peers }) => peers);
  return reports.filter(({ node, disk }) => named.every((peer) => peer.node !== node || peer.identity === disk));
}

function isQuorum({ nodes }: Layout, votes: readonly LayoutReport[]): boolean {
  const remembering = votes.filter(({ mayHaveForgotten }) => !mayHaveForgotten);
  return votes.length === nodes.length || remembering.length >= quorumSize(nodes.length);
}

/** Describes the first replica set of which these nodes are no majority. */
function lackIn(placements: readonly Placement[], reports: readonly LayoutReport[], what: string): string | undefined {
  const nodes = new Set(reports.map(({ node }) => node));
  const set = setsIn(...placements).find((one) => !hasMajority(one, (node) => nodes.has(node)));
  if (!set) return undefined;
  const replicas = replicasOf(set);
  const missing = replicas.filter((node) => !nodes.has(node)).join(', ');
  return `no majority of ${replicas.join(', ')}, the replicas of ${JSON.stringify(set.key)}, ${what} (missing: ${missing})`;
}

/** Names each node's disk as it reports it, or else as its peers know it. */
function withDisks(target: Placement, reports: readonly LayoutReport[]): Placement {
  const disks = new Map(reports.flatMap(({ peers }) => peers.map(({ node, identity }) => [node, identity] as const)));
  for (const { node, disk } of reports) disks.set(node, disk);
  return { ...target, nodes: target.nodes.map((node) => ({ ...node, disk: disks.get(node.id) })) };
}

function refuseForeign({ node, isEmpty, layout }: LayoutReport, current: Layout): void {
  if (isEmpty || layout.fingerprints[0] === current.fingerprints[0]) return;
  const advice = 'start it on an empty data directory, with --replacement';
  throw new SynodError('refused', `${node} has founded a cluster of its own: ${advice}`);
}

function laterThan(layout: Layout, reports: readonly LayoutReport[]): Layout | undefined {
  const later = reports.map((report) => report.layout).filter((other) => isLater(other, layout));
  return later.sort((a, b) => stageOf(b) - stageOf(a))[0];
}

/** A node without a stored layout reports its file as layout 0, although that may be the file of a later one. */
function isLater(layout: Layout, other: Layout): boolean {
  return stageOf(layout) > stageOf(other) && layout.fingerprints.includes(other.fingerprints[0]!);
}

function isSame(a: Layout, b: Layout): boolean {
  return stageOf(a) === stageOf(b) && a.fingerprints[0] === b.fingerprints[0];
}

function lists({ nodes }: Placement, node: NodeId): boolean {
  return nodes.some(({ id }) => id === node);
}

function idsOf({ nodes }: Placement): string {
  return nodes.map(({ id }) => id).join(', ');
}
