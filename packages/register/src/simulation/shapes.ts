// Which nodes hold the keys `one`, `any` and `part` of a simulated cluster.
import { compareNatural, type NodeId, type Random } from '@synod/kernel';
import { drawIndex, seededRandom } from '@synod/simulator';
import type { Replication } from '../options.js';

/**
 * - `whole`: every node of a layout holds `any`, so all are peers. A layout may leave nodes out.
 * - `sparse`: every layout lists all nodes, but its keys may be anywhere. So a node may have no keys, and two nodes may
 *   share none.
 * - `groups`: the last two nodes hold `part`, and the others the rest. They bootstrap separately, and no layout joins them.
 */
export type Shape = 'whole' | 'sparse' | 'groups';

export type Sets = ReadonlyMap<string, Replication>;

/** Draws the shape of a run's cluster from its seed. With four or more nodes, about half of the runs are `whole`. */
export function shapeOf(seed: number, nodes: readonly NodeId[]): Shape {
  const chance = seededRandom(seed, 'shape')();
  if (chance < 0.3 && nodes.length >= 3) return 'sparse';
  return chance < 0.55 && nodes.length >= 4 ? 'groups' : 'whole';
}

/** The replicas and writers of the registers of a simulated cluster. */
export function replicationOf(nodes: readonly NodeId[]): Sets {
  return new Map([
    ['one', { writer: nodes[0]!, replicas: nodes }],
    ['any', { writer: 'any', replicas: nodes }],
    ['part', { writer: 'any', replicas: nodes.slice(0, Math.max(2, nodes.length - 1)) }],
  ]);
}

/** Sets that connect four or more nodes in a chain, so that those at its ends share no key. */
export function chainOf(nodes: readonly NodeId[]): Sets {
  return new Map([
    ['one', { writer: nodes[0]!, replicas: nodes.slice(0, 2) }],
    ['any', { writer: 'any', replicas: nodes.slice(1, -1) }],
    ['part', { writer: 'any', replicas: nodes.slice(-2) }],
  ]);
}

/** The sets in which every node has keys. Healing takes the cluster to these sets, if enough disks are left. */
export function fullSetsOf(shape: Shape, nodes: readonly NodeId[]): Sets {
  if (shape !== 'groups') return replicationOf(nodes);
  return new Map([...replicationOf(nodes.slice(0, -2)), ['part', { writer: 'any', replicas: nodes.slice(-2) }]]);
}

/** Draws the sets of a layout. The nodes in `kept` get keys. */
export function drawSets(shape: Shape, all: readonly NodeId[], kept: readonly NodeId[], random: Random): Sets {
  const some = (nodes: readonly NodeId[], least: number, always: readonly NodeId[] = []): NodeId[] => {
    for (;;) {
      const drawn = nodes.filter((node) => always.includes(node) || random() < 0.6);
      if (drawn.length >= least) return drawn;
    }
  };
  const candidates = shape === 'groups' ? all.slice(0, -2) : all;
  const any = some(candidates, shape === 'whole' ? Math.min(3, all.length) : 2, kept);
  const listed = shape === 'whole' ? any : candidates;
  const one = some(listed, 2);
  const part = shape === 'groups' ? all.slice(-2) : some(listed, 2);
  const oneOf = (among: readonly NodeId[]): NodeId => among[drawIndex(random, among.length)]!;
  return new Map([
    ['one', { writer: oneOf(one), replicas: one }],
    ['any', { writer: 'any', replicas: any }],
    ['part', { writer: random() < 0.5 ? 'any' : oneOf(part), replicas: part }],
  ]);
}

/** A node and those that share a set with it. */
export function membersAround(self: NodeId, sets: Iterable<Replication>): NodeId[] {
  const own = [...sets].filter(({ replicas }) => replicas.includes(self));
  return [...new Set([self, ...own.flatMap(({ replicas }) => replicas)])].sort(compareNatural);
}
