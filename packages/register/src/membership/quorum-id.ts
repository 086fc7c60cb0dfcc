import { hash } from 'node:crypto';
import type { NodeId } from '@synod/kernel';
import type { ConfigId } from './configuration.js';
import type { Incarnation } from './incarnation.js';

/**
 * Names what a quorum is a majority of: these replicas, with the disks of this configuration. 16 hexadecimal digits; what
 * differs has another name (64 bits of SHA-256).
 */
export type QuorumId = string;

/** Which disks the nodes have, as far as one of them knows. */
interface Disks {
  readonly mark: ConfigId;
  diskOf(node: NodeId): Incarnation | undefined;
}

/** The bases of one node's replica sets: worked out again only when a disk has changed. */
export class QuorumIds {
  readonly #known = new Map<
    readonly NodeId[],
    { mark: ConfigId; identities: (Incarnation | undefined)[]; basis: QuorumId }
  >();

  /** `replicas`: the same array for the same nodes. */
  of(disks: Disks, replicas: readonly NodeId[]): QuorumId {
    const { mark } = disks;
    const known = this.#known.get(replicas);
    if (known?.mark === mark && replicas.every((node, i) => disks.diskOf(node) === known.identities[i]))
      return known.basis;
    const identities = replicas.map((node) => disks.diskOf(node));
    const basis = hash('sha256', JSON.stringify([mark, replicas, identities])).slice(0, 16);
    this.#known.set(replicas, { mark, identities, basis });
    return basis;
  }
}
