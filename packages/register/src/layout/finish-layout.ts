// The steps that follow the choice of a layout: seal, copy and open (see `layout-keeper.ts`). These steps only carry
// out that choice, so any number of callers may take them at once.
import type { LayoutReport } from '../protocol.js';
import { nodesIn, numberOf, type Layout, type LayoutNode } from './layout.js';
import { absentFrom, isLater, isSame, lackIn, laterThan, replacedIn, silenceOf, undisputed } from './polls.js';
import type { CopyProgress, Poll, Polls } from './polls.js';

type Obstacle = Pick<Poll, 'problem' | 'copies'>;

/** Seals a chosen layout, waits until a majority of each new set has copied, and opens it. */
export function* openLayout(chosen: Layout): Polls<Layout> {
  let layout = chosen;
  let obstacle: Obstacle = {};
  while (layout.previous) {
    const reports = yield { nodes: nodesIn(layout, layout.previous), request: { learn: layout }, ...obstacle };
    const step = stepAfterSeal(layout, reports);
    layout = step.next ?? layout;
    obstacle = step.next ? {} : step;
  }
  return yield* spreadLayout(layout, nodesIn(layout, chosen, chosen.previous));
}

/**
 * Decides from the nodes' reports how a sealed layout continues. `next` is a later layout if a node has one, or the
 * same layout opened if a majority of each new set has copied. Otherwise the result gives the reason to wait. Both the
 * operator's command and every server with a sealed layout call this.
 */
export function stepAfterSeal(sealed: Layout, reports: readonly LayoutReport[]): Obstacle & { readonly next?: Layout } {
  const later = laterThan(sealed, reports);
  if (later) return { next: later };
  const copied = undisputed(reports).filter(({ layout, hasCopied }) => hasCopied && isSame(layout, sealed));
  // Collect the replacements from every node that reports this sealed layout, so that no replaced disk counts as having
  // copied. A replacement from before the seal may be known only in the old replica sets, so the opened layout also
  // carries it to the new ones.
  const replaced = replacedIn([sealed, ...reports.filter(({ layout }) => isSame(layout, sealed))]);
  const isCurrentDisk = ({ node, disk }: LayoutReport): boolean =>
    replaced.every((latest) => latest.id !== node || latest.disk === disk);
  const lack = lackIn([sealed], copied.filter(isCurrentDisk), 'has copied its keys');
  if (!lack) return { next: { ...sealed, previous: undefined, replaced } };
  const copies = copiesOf(reports.filter(({ hasCopied }) => !hasCopied));
  // The copy needs a majority of each old set to read from, and one of each new set to hold the keys.
  const isBlocked = lackIn([sealed, sealed.previous!], reports, 'answers') !== undefined;
  if (!isBlocked) return { problem: lack, copies };
  const silent = absentFrom(reports, nodesIn(sealed, sealed.previous));
  return { problem: `${lack}; ${silenceOf(silent)}`, copies };
}

/** Sends an open layout to `nodes`, until a majority of each of its replica sets reports that layout or a later one. */
export function* spreadLayout(learn: Layout, nodes: readonly LayoutNode[]): Polls<Layout> {
  for (let problem: string | undefined; ;) {
    const reports = yield { nodes, request: { learn }, problem };
    const informed = reports.filter(({ layout }) => isSame(layout, learn) || isLater(layout, learn));
    problem = lackIn([learn], informed, `has layout ${numberOf(learn)}`);
    if (!problem) return learn;
  }
}

/**
 * Waits until each node that has gained a role serves, holds all its keys and is linked to those of its peers that
 * answer. A majority is enough to open a layout, but the cluster has its full fault tolerance only when the other nodes
 * have caught up too.
 *
 * @param allowsMissing - Nodes that do not answer are not waited for.
 */
export function* awaitNewRoles(learn: Layout, allowsMissing: boolean): Polls<Layout> {
  let obstacle: Obstacle | undefined = {};
  while (obstacle) {
    const reports: readonly LayoutReport[] = yield {
      nodes: learn.nodes,
      request: { learn },
      isInForce: true,
      ...obstacle,
    };
    const later = laterThan(learn, reports);
    if (later) return yield* awaitNewRoles(yield* openLayout(later), allowsMissing);
    obstacle = obstacleToRoles(learn, reports, allowsMissing);
  }
  return learn;
}

function obstacleToRoles(
  layout: Layout,
  reports: readonly LayoutReport[],
  allowsMissing: boolean,
): Obstacle | undefined {
  const gainers = layout.nodes.filter(({ gainsRole }) => gainsRole);
  const gains = (node: string): boolean => gainers.some(({ id }) => id === node);
  const answers = (node: string): boolean => reports.some((report) => report.node === node);
  const problems: string[] = [];
  const silent = allowsMissing ? [] : absentFrom(reports, gainers);
  if (silent.length > 0) problems.push(silenceOf(silent));
  for (const report of reports) {
    const { node, isReady, isComplete, unlinked = [] } = report;
    const unreached = unlinked.filter((peer) => answers(peer) && (gains(node) || gains(peer)));
    const serves = isReady && isSame(report.layout, layout);
    if (unreached.length > 0) problems.push(`${node} has no link to ${unreached.join(', ')}`);
    else if (gains(node) && !serves) problems.push(`${node} does not take part yet`);
    // Release 0.3.0 omits `isComplete`, and never finishes a copy after the layout has opened, so its copies are not
    // waited for.
    else if (serves && isComplete === false) problems.push(`${node} has not copied all its keys`);
  }
  if (problems.length === 0) return undefined;
  return { problem: problems.join('; '), copies: copiesOf(reports.filter(({ isComplete }) => !isComplete)) };
}

function copiesOf(reports: readonly LayoutReport[]): CopyProgress[] {
  return reports.flatMap(({ node, cells = 0, copyPosition }) =>
    copyPosition ? [{ node, cells, position: copyPosition }] : [],
  );
}
