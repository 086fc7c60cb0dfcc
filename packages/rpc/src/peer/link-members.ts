import { SynodError, type NodeId } from '@synod/kernel';
import type { Hello } from '../gen/synod/peer/v1/peer.js';

/** The address and disk of a node that was replaced. */
export interface LinkMember {
  /** `host:port` */
  readonly address: string;
  /** The identity of its disk. */
  readonly disk: string;
  /** Rises with every replacement of the node, like `DiskIdentity.since`. The member with the higher value wins. */
  readonly since: number;
}

/**
 * The nodes that were replaced, with their current disks. Several disks may claim the same node name, but only one of
 * them is accepted under it.
 */
export class LinkMembers {
  readonly #members = new Map<NodeId, LinkMember>();

  set(node: NodeId, member: LinkMember): void {
    this.#members.set(node, member);
  }

  forget(node: NodeId): void {
    this.#members.delete(node);
  }

  /** The address of a node's replacement; undefined if the node was not replaced. */
  addressOf(node: NodeId): string | undefined {
    return this.#members.get(node)?.address;
  }

  /** Whether a hello comes from a replacement that this node does not know of yet. */
  isBehind({ from, since }: Hello): boolean {
    return since > (this.#members.get(from)?.since ?? 0);
  }

  /** Returns an error if the hello's disk is not a member yet (`unavailable`) or no longer is one (`replaced`). */
  validate({ from, identity, waits, since }: Hello): SynodError | undefined {
    const member = this.#members.get(from);
    if (member?.disk === identity) return undefined;
    if (waits) return new SynodError('unavailable', `${from} on disk ${identity} is not accepted yet`);
    return member && member.since > since ? supersededBy(from, member) : undefined;
  }
}

/** The error for a disk that was replaced by another. */
export function supersededBy(node: NodeId, { disk, address }: LinkMember): SynodError {
  const message = `${node} was replaced by disk ${disk} at ${address}: its former disk is no longer a member`;
  return new SynodError('replaced', message);
}
