import { historyRecord, invariant, type NodeId } from '@synod/kernel';
import type { Simulation } from '@synod/simulator';
import type { RegisterProtocol } from '../protocol.js';

/** How long a group gets to bootstrap once all its nodes run, in virtual ms. */
const bootstrapMs = 5_000;

/**
 * Bootstraps a group of nodes that shared keys connect. In each stage a random subset of the nodes runs, and the others
 * are down. Then all run, and must end up with the same cluster id.
 */
export function startInStages(
  simulation: Simulation<RegisterProtocol>,
  nodes: readonly NodeId[],
  stages: number,
): void {
  const random = simulation.random('stages');
  const idOf = (node: NodeId): readonly string[] =>
    historyRecord.decode(simulation.durable(node).get(historyRecord.key)).founding;
  const checkIds = (): void => {
    const isSplit = nodes.some((node) => nodes.some((other) => historyRecord.differ(idOf(node), idOf(other))));
    invariant(!isSplit, 'a group that starts in stages has one cluster id');
  };

  for (let stage = 0; stage < stages; stage++) {
    for (const node of nodes) {
      const runs = random() < 0.55;
      if (runs && !simulation.isUp(node)) simulation.start([node]);
      if (!runs && simulation.isUp(node)) simulation.crash(node);
    }
    simulation.run({ for: random() * 500 });
    checkIds();
  }
  simulation.start(nodes.filter((node) => !simulation.isUp(node)));
  simulation.run({ for: bootstrapMs });
  checkIds();
  invariant(
    nodes.every((node) => idOf(node).length > 0),
    'every node has a cluster id once all have run',
  );
}
