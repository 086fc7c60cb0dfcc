import { hash } from 'node:crypto';
import type { NodeId } from '@synod/kernel';
import type { ConfigId } from './configuration.js';
import type { Incarnation } from './incarnation.js';

/**
 * Identifies a replica set together with its disks and the configuration id. A client counts replies towards one quorum
 * only if they carry the same id. It is the first 16 hexadecimal digits of a SHA-256 hash.
 */
export type QuorumId = string;

/** Which disks the nodes have, as far as one of them knows. */
interface Disks {
  readonly mark: ConfigId;
  diskOf(node: NodeId): Incarnation | undefined;
}

/**
 * Caches the quorum id of each replica set, and computes it again only when a disk or the configuration id has changed.
 */
export class QuorumIds {
  readonly #known = new Map<
    readonly NodeId[],
    { mark: ConfigId; identities: (Incarnation | undefined)[]; basis: QuorumId }
  >();

  /**
   * The quorum id of a replica set. The cache is keyed by array identity, so pass the same array for the same nodes.
   */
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
