import { escapeLine } from '@synod/kernel';
import type { ApplyProgress, LayoutPlan } from '@synod/transport/internal/apply-layout';
import { shownName } from '@synod/lab/internal/text';

type Move = LayoutPlan['moves'][number];

function isEmptyPlan({ addedNodes, removedNodes, addresses, moves }: LayoutPlan): boolean {
  return addedNodes.length + removedNodes.length + addresses.length + moves.length === 0;
}

export function renderPlan(plan: LayoutPlan): string[] {
  const { from, isUnfinished, addedNodes, removedNodes, addresses, moves } = plan;
  return [
    ...(isUnfinished ? [`finish the change to layout ${from}`] : []),
    isEmptyPlan(plan) ? `layout ${from} has the nodes and replica sets of this file` : `plan for layout ${from + 1}:`,
    ...addedNodes.map((node) => `  add node ${node}`),
    ...removedNodes.map((node) => `  remove node ${node}`),
    ...moves.map(renderMove),
    ...addresses.map(renderAddress),
  ];
}

/** What the command waits for, and how far the copies are. */
export function renderProgress({ problem, copies }: ApplyProgress): string {
  const held = copies.map(({ node, cells }) => `${node} holds ${cells} keys`);
  return escapeLine(held.length > 0 ? `copying: ${held.join(', ')}` : `waiting: ${problem}`);
}

/** The warning for nodes that did not answer. */
export function renderMissing(missing: readonly string[], isDryRun: boolean): string {
  const consequence = isDryRun
    ? 'the change needs every node that gains a role, and a majority of the old nodes and of each old and new replica set'
    : 'until each runs and holds its keys, the layout tolerates fewer failures than it should';
  return `warning: no answer from ${missing.join(', ')}: ${consequence}`;
}

function renderAddress({ node, from, to }: LayoutPlan['addresses'][number]): string {
  return `  node ${node}: address ${from === undefined ? to : `${from} becomes ${to}`}`;
}

function renderMove({ key, token, from, to }: Move): string {
  const name = token === undefined ? `key ${shownName(key!)}` : `token ${shownName(token)}`;
  if (!from) return `  add ${name}: writer ${to.writer}, replicas ${to.replicas.join(', ')}`;
  const changes = [
    ...(from.writer === to.writer ? [] : [`writer ${from.writer} becomes ${to.writer}`]),
    ...to.replicas.filter((node) => !from.replicas.includes(node)).map((node) => `add replica ${node}`),
    ...from.replicas.filter((node) => !to.replicas.includes(node)).map((node) => `remove replica ${node}`),
  ];
  return `  ${name}: ${changes.join(', ')}`;
}
