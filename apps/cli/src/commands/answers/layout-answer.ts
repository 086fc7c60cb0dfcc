import type { LayoutPlan } from '@synod/lab/internal/layouts';
import { shownName } from '@synod/lab/internal/text';

type Move = LayoutPlan['moves'][number];

function isEmptyPlan({ addedNodes, removedNodes, moves }: LayoutPlan): boolean {
  return addedNodes.length + removedNodes.length + moves.length === 0;
}

export function renderPlan(plan: LayoutPlan): string[] {
  const { from, isUnfinished, addedNodes, removedNodes, moves } = plan;
  return [
    ...(isUnfinished ? [`finish the change to layout ${from}`] : []),
    isEmptyPlan(plan) ? `layout ${from} has the nodes and replica sets of this file` : `plan for layout ${from + 1}:`,
    ...addedNodes.map((node) => `  add node ${node}`),
    ...removedNodes.map((node) => `  remove node ${node}`),
    ...moves.map(renderMove),
  ];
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
