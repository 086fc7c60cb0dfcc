// The Paxos proposer for a change of layout. The nodes of the current layout are the acceptors, and choose at most one
// successor for it. The proposer stores nothing, so if it is killed, another run can finish the change from the nodes'
// reports.
import { quorumSize, SynodError, type NodeId } from '@synod/kernel';
import { layoutErrors } from '../internal/error-fields.js';
import type { LayoutReport } from '../protocol.js';
import { awaitNewRoles, openLayout, spreadLayout } from './finish-layout.js';
import { refuseJoiningLineages, refuseOtherLineages } from './groups.js';
import { gainersOf, hasMajority, holdsKeys, nodesIn, numberOf, readdressed, setsIn } from './layout.js';
import { stageOf, successorOf } from './layout.js';
import type { Layout, LayoutNode, Placement } from './layout.js';
import { absentFrom, isSame, lackIn, laterThan, replacedIn, showNodes, silenceOf, undisputed } from './polls.js';
import type { Polls } from './polls.js';

const startEmptyAdvice = 'start it on an empty data directory, with --replacement';

export interface Target extends Placement {
  readonly fingerprint: string;
  /** Whether the change may go ahead although some nodes that gain a role do not answer (`--allow-missing`). */
  readonly allowsMissing?: boolean | undefined;
}

/**
 * Finds the latest layout of a cluster, starting from one that it once had. Throws `SynodError` `refused` if some nodes
 * come from another bootstrap, or if the target would connect nodes with different cluster ids.
 */
export function* latestLayout(known: Layout, target: Placement): Polls<Layout> {
  for (let layout = known; ;) {
    const reports = yield { nodes: nodesIn(layout, layout.previous, target), request: {} };
    const later = laterThan(layout, reports);
    if (later) {
      layout = later;
      continue;
    }
    refuseOtherLineages(layout, reports);
    // The target is not checked against a sealed layout, because that change must be finished even if the target is
    // refused.
    if (!layout.previous) refuseJoiningLineages(layout, target, reports);
    return withWrongAddresses(layout, target, reports);
  }
}

/**
 * If the cluster still uses another address for a node than the target does, puts that address into the returned
 * layout, so that the change corrects it. One server's report may hide such an address, because it shows what that
 * server dials, which can come from its own file or an open link. So this also looks at the stored addresses, and at
 * those where any node fails to reach a peer.
 */
function withWrongAddresses(layout: Layout, target: Placement, reports: readonly LayoutReport[]): Layout {
  const current = reports.filter((report) => isSame(report.layout, layout));
  const failing = current.flatMap((report) => report.layout.nodes.filter(({ id }) => report.unlinked?.includes(id)));
  // Layout 0 is not stored, and each node has it from its own file.
  const stored = numberOf(layout) > 0 ? current.flatMap(({ storedNodes = [] }) => storedNodes) : [];
  const wrong = readdressed(target, { ...layout, nodes: [...layout.nodes, ...failing, ...stored] });
  const nodes = layout.nodes.map((node) => {
    const address = wrong.find(({ id }) => id === node.id)?.address ?? node.address;
    return { ...node, address };
  });
  return { ...layout, nodes };
}

/**
 * Takes a cluster from its latest layout to the target, and returns the open layout once its new roles are filled (see
 * `awaitNewRoles`). It first finishes a change that is in progress. Throws `SynodError` `refused` if another change was
 * chosen instead.
 *
 * @param nonce - Makes the ballots of this run unique.
 */
export function* changeLayout(latest: Layout, target: Target, nonce: string): Polls<Layout> {
  const { fingerprint, allowsMissing = false } = target;
  const hasAddresses = (layout: Layout): boolean => readdressed(layout, target).length === 0;
  let current = latest.previous ? yield* openLayout(latest) : latest;
  let isApplied = current.fingerprints.at(-1) === fingerprint && hasAddresses(current);
  if (isApplied) yield* spreadLayout(current, nodesIn(current, target));
  while (!isApplied) {
    const number = numberOf(current) + 1;
    const chosen = yield* choose(current, target, nonce);
    current = yield* openLayout(chosen);
    if (current.fingerprints[number] !== fingerprint) {
      const advice = 'this file was not applied; check the new plan and run the command again';
      const error = new SynodError('refused', `another change became layout ${number}: ${advice}`);
      throw layoutErrors.with(error, { lostLayout: number });
    }
    // A fingerprint leaves out the addresses, so the chosen layout may be an earlier attempt with a wrong one.
    isApplied = numberOf(current) > number || hasAddresses(chosen);
  }
  return yield* awaitNewRoles(current, allowsMissing);
}

/** One instance of Paxos among the nodes of an open layout. Returns a later layout. */
function* choose(learn: Layout, target: Target, nonce: string): Polls<Layout> {
  const isCurrent = ({ layout }: LayoutReport): boolean =>
    stageOf(layout) === stageOf(learn) && layout.fingerprints[0] === learn.fingerprints[0];
  const voters = (reports: readonly LayoutReport[]): LayoutReport[] =>
    undisputed(reports).filter((report) => report.isReady && isCurrent(report) && lists(learn, report.node));
  const moved = readdressed(learn, target);
  let round = 0;
  for (let problem: string | undefined; ; problem ??= `no majority of ${idsOf(learn)} has agreed to the change`) {
    const reports = yield { nodes: nodesIn(learn, target), request: { learn }, problem };
    const later = laterThan(learn, reports);
    if (later) return later;
    refuseOtherLineages(learn, reports);
    refuseJoiningLineages(learn, target, reports);
    refuseForgottenVote(learn, voters(reports));
    // A node that has no keys in the current layout has no data to lose. So it need not be ready, and may run on a new
    // disk, with the old or the new cluster file.
    const newcomers = reports.filter(({ node }) => !holdsKeys(learn, node));
    for (const newcomer of newcomers) refuseForeign(newcomer, learn);
    const usable = [...voters(reports), ...newcomers];
    const atNewAddresses = moved.length > 0 ? yield { nodes: moved, request: { learn } } : [];
    // A node whose address changes only has to answer at the new one. It may be unable to become ready before the
    // change, while its peers dial the old address.
    const haveMoved = undisputed([...reports, ...atNewAddresses]).filter((report) => atNewAddresses.includes(report));
    const stay = usable.filter(({ node }) => !moved.some(({ id }) => id === node));
    const present = [...stay, ...haveMoved];
    const obstacle =
      replacedDiskAmong(newcomers, reports) ??
      lackOfMajority(learn, target, usable, reports) ??
      absenceIn(learn, target, present, reports);
    // If a node has accepted an earlier proposal, Paxos may have to finish that one. The obstacle concerns this run's
    // target, so it must not stop the prepare phase.
    problem = reports.some(({ accepted }) => accepted) ? undefined : obstacle;
    if (problem) continue;

    // The nodes that know this run's last ballot may be silent now. A ballot that was used twice could propose two layouts.
    round = Math.max(round, ...reports.map(({ promised }) => parseInt(promised) || 0)) + 1;
    const ballot = `${String(round).padStart(9, '0')}-${nonce}`;
    const replies = yield { nodes: learn.nodes, request: { learn, ballot } };
    const promises = voters(replies).filter(({ promised }) => promised === ballot);
    if (!isQuorum(learn, promises)) continue;
    const [highest] = promises.flatMap(({ accepted }) => accepted ?? []).sort((a, b) => (a.ballot < b.ballot ? 1 : -1));
    problem = highest ? undefined : obstacle;
    if (problem) continue;
    const proposal = highest?.layout ?? successorOf(learn, withDisks(learn, target, usable), target.fingerprint);

    const nodes = learn.nodes.filter(({ id }) => promises.some(({ node }) => node === id));
    const answers = voters(yield { nodes, request: { learn, ballot, proposal } });
    // A disk that copies from its peers inherits their accepted layout, even after it has promised a higher ballot. That
    // is no vote, so the promise is checked too.
    const votes = answers.filter(
      ({ promised, accepted, disk }) =>
        promised === ballot && accepted?.ballot === ballot && promises.some((promise) => promise.disk === disk),
    );
    if (isQuorum(learn, votes)) return { ...proposal, replaced: replacedIn(votes) };
  }
}

/**
 * Describes a majority that the change lacks, in the current layout or in the target. The current nodes choose the
 * change and hand over their keys, so even a node that is to be removed may be needed.
 */
function lackOfMajority(
  current: Layout,
  target: Target,
  usable: readonly LayoutReport[],
  reports: readonly LayoutReport[],
): string | undefined {
  const silent = absentFrom(reports, current.nodes);
  const lacksVoters = current.nodes.length - silent.length < quorumSize(current.nodes.length);
  const ofVoters = lacksVoters ? `no majority of ${idsOf(current)} can agree to the change` : undefined;
  const lack = lackIn([current], usable, 'is ready') ?? ofVoters;
  if (lack === undefined) return lackIn([target], usable, 'is ready');
  return silent.length === 0 ? lack : `${lack}; ${silenceOf(silent)}`;
}

/**
 * Whether these promises or votes are a quorum. Unless all nodes agree, that takes a majority of all nodes and of every
 * replica set, not counting new disks that may have forgotten a vote. A majority of all nodes alone would not do,
 * because only a node's peers notice that it has lost its disk. If all nodes agree, those disks count too, as long as
 * the others are sure to know of an earlier choice.
 */
function isQuorum(layout: Layout, votes: readonly LayoutReport[]): boolean {
  if (votes.length === layout.nodes.length) return !mayHaveLostChoice(layout, votes);
  const remembering = new Set(votes.filter(({ mayHaveForgotten }) => !mayHaveForgotten).map(({ node }) => node));
  // A proposer of release 0.7.0 or earlier needs only a majority of all nodes, and this quorum must overlap with that
  // one too.
  const isMajorityOfNodes = remembering.size >= quorumSize(layout.nodes.length);
  return isMajorityOfNodes && setsIn(layout).every((set) => hasMajority(set, (node) => remembering.has(node)));
}

/**
 * Whether an earlier choice could be unknown to all nodes. It was accepted by a majority of every replica set, so that
 * takes a majority of every set that may have forgotten its vote.
 */
function mayHaveLostChoice(layout: Layout, reports: readonly LayoutReport[]): boolean {
  const forgetful = forgetfulAmong(reports);
  if (forgetful.length === 0) return false;
  return setsIn(layout).every((set) => hasMajority(set, (node) => forgetful.includes(node)));
}

function forgetfulAmong(reports: readonly LayoutReport[]): NodeId[] {
  return reports.filter(({ mayHaveForgotten }) => mayHaveForgotten).map(({ node }) => node);
}

/** No quorum can come about any more, and a new disk inherits the doubt, so waiting or replacing would not help. */
function refuseForgottenVote(layout: Layout, reports: readonly LayoutReport[]): void {
  if (!mayHaveLostChoice(layout, reports)) return;
  const nodes = forgetfulAmong(reports).join(', ');
  const cause = `${nodes} got new disks during an unfinished change, and may have forgotten that it chose a layout`;
  const advice =
    'The cluster keeps serving, and replacing disks does not help. To make the change, stop the clients, run ' +
    '`synod backup`, stop all servers, and run `synod restore` with this file for each of them';
  throw new SynodError('refused', `layout ${numberOf(layout) + 1} cannot be chosen safely: ${cause}. ${advice}`);
}

/**
 * Describes the first node without keys that answers from a replaced disk which still holds cells. Peers refuse that
 * disk, so it could never fill its role.
 */
function replacedDiskAmong(newcomers: readonly LayoutReport[], reports: readonly LayoutReport[]): string | undefined {
  for (const { node, disk, isEmpty, cells } of newcomers) {
    const replacement = lastReplacementOf(node, reports);
    const isNewDisk = isEmpty || cells === 0;
    if (replacement === undefined || replacement.disk === disk || isNewDisk) continue;
    return `${node} runs on a disk that was replaced: ${startEmptyAdvice}`;
  }
  return undefined;
}

/**
 * Describes the nodes that block the change, because they gain a role and are not ready for it at their addresses in
 * the target. Undefined if the change may go ahead (see `Target.allowsMissing`).
 */
function absenceIn(
  current: Layout,
  target: Target,
  present: readonly LayoutReport[],
  reports: readonly LayoutReport[],
): string | undefined {
  const absent = absentFrom(present, gainersOf(current, target));
  // Once the operator has replaced a node, its peers refuse every other disk of it, unless a layout names that disk. So
  // such a node must answer, and report its disk, to be added again.
  const wasMoved = (id: NodeId): boolean => {
    const replacement = lastReplacementOf(id, reports);
    return replacement !== undefined && !replacement.isClaim;
  };
  const needed = absent.filter(({ id }) => !lists(current, id) && wasMoved(id));
  if (needed.length > 0)
    return `no answer from ${showNodes(needed)}: a node that was once replaced must run to be added`;
  if (absent.length === 0 || target.allowsMissing) return undefined;
  const advice = 'start it or correct its address, or go on without it by --allow-missing';
  return `every node that gains a role must be ready (missing: ${showNodes(absent)}): ${advice}`;
}

/** Returns the target with each node's disk filled in, from the node's own report or else from a peer's. */
function withDisks(current: Layout, target: Placement, reports: readonly LayoutReport[]): Placement {
  const disks = new Map(reports.flatMap(({ peers }) => peers.map(({ node, identity }) => [node, identity] as const)));
  for (const { node, disk } of reports) disks.set(node, disk);
  const nodes = target.nodes.map((node): LayoutNode => {
    const disk = disks.get(node.id);
    return { ...node, disk, ...admissionOf(node.id, disk, current, reports) };
  });
  return { ...target, nodes };
}

/**
 * The replacement version under which the new layout admits a once replaced node on another disk. Empty if none is
 * needed. See `LayoutNode.version`.
 */
function admissionOf(
  id: NodeId,
  disk: string | undefined,
  current: Layout,
  reports: readonly LayoutReport[],
): Pick<LayoutNode, 'version' | 'isClaim'> {
  const listed = current.nodes.find((node) => node.id === id);
  // An existing admission is carried over, because the node may miss the current layout and learn only a later one.
  if (listed?.version !== undefined && listed.disk === disk) {
    const { version, isClaim } = listed;
    return { version, ...(isClaim && { isClaim }) };
  }
  if (holdsKeys(current, id)) return {};
  const replacement = lastReplacementOf(id, reports);
  // A version is needed only to override a replacement that names another disk. A node whose disk is unknown gets none.
  // If that node later starts on a new disk, it needs a further replacement (see `membership/membership.ts`).
  if (!replacement || disk === undefined || disk === replacement.disk) return {};
  const { isClaim } = replacement;
  return { version: replacement.version! + 1, ...(isClaim && { isClaim }) };
}

function lastReplacementOf(id: NodeId, reports: readonly LayoutReport[]): LayoutNode | undefined {
  return replacedIn(reports).find((node) => node.id === id);
}

function refuseForeign({ node, isEmpty, layout }: LayoutReport, current: Layout): void {
  if (isEmpty || layout.fingerprints[0] === current.fingerprints[0]) return;
  throw new SynodError('refused', `${node} has bootstrapped a cluster of its own: ${startEmptyAdvice}`);
}

function lists({ nodes }: Placement, node: NodeId): boolean {
  return nodes.some(({ id }) => id === node);
}

function idsOf({ nodes }: Placement): string {
  return nodes.map(({ id }) => id).join(', ');
}
