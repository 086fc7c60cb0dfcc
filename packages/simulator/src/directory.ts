import type { NodeId } from '@synod/kernel';

/**
 * Maps names to simulated nodes, separately for each node. A name leads to the node of that name until a replacement
 * redirects it. A restart forgets the redirects.
 */
export class Directory {
  readonly #spares: ReadonlyMap<NodeId, NodeId>;
  readonly #redirected = new Map<NodeId, Map<NodeId, NodeId>>();

  /** `spares` maps each spare node to the name that it runs under. */
  constructor(spares: ReadonlyMap<NodeId, NodeId> = new Map()) {
    this.#spares = spares;
  }

  nameOf(node: NodeId): NodeId {
    return this.#spares.get(node) ?? node;
  }

  /** Where `node` looks for `name`. */
  at(node: NodeId, name: NodeId): NodeId {
    return this.#redirected.get(node)?.get(name) ?? name;
  }

  /** Whether `node` looks for the name of `peer` at `peer`. */
  knows(node: NodeId, peer: NodeId): boolean {
    return this.at(node, this.nameOf(peer)) === peer;
  }

  direct(node: NodeId, name: NodeId, to: NodeId): void {
    const own = this.#redirected.get(node) ?? new Map<NodeId, NodeId>();
    this.#redirected.set(node, own.set(name, to));
  }

  /** The node starts anew, from its configuration. */
  forget(node: NodeId): void {
    this.#redirected.delete(node);
  }
}
