import { quorumSize, type NodeId } from '@synod/kernel';
import type { Reach } from './reach.js';
import type { ReplicaSet } from '../replica-set.js';

/**
 * Chooses the replicas for a read phase: a quorum that starts with this node, so that different nodes ask different
 * replicas. It skips those that are not linked or were slow to answer. If too few are left, it chooses all.
 */
export class Consulted {
  readonly #self: NodeId;
  readonly #reach: Reach;
  /** Caches the chosen nodes for each array of replicas. */
  readonly #known = new Map<readonly NodeId[], readonly NodeId[]>();
  /** The responsive peers from which the cached choices were made. The cache is cleared when they change. */
  #responsive: readonly NodeId[] = [];

  constructor(self: NodeId, reach: Reach) {
    this.#self = self;
    this.#reach = reach;
  }

  /**
   * The replicas to ask. The array is reused until `Reach.responsive` returns a new one, so that requests to these
   * replicas can be batched.
   */
  of({ replicas }: ReplicaSet): readonly NodeId[] {
    const { responsive } = this.#reach;
    if (responsive !== this.#responsive) this.#known.clear();
    this.#responsive = responsive;
    let nodes = this.#known.get(replicas);
    if (!nodes) this.#known.set(replicas, (nodes = this.#choose(replicas)));
    return nodes;
  }

  #choose(replicas: readonly NodeId[]): readonly NodeId[] {
    const own = replicas.indexOf(this.#self);
    const ring = [...replicas.slice(own), ...replicas.slice(0, own)];
    const able = ring.filter((node) => node === this.#self || this.#responsive.includes(node));
    const quorum = quorumSize(replicas.length);
    return quorum === replicas.length || able.length < quorum ? replicas : able.slice(0, quorum);
  }
}
