import { SynodError, type NodeId } from '@synod/kernel';
import type { Hello } from '../gen/synod/peer/v1/peer.js';

/** Who a node is since it was replaced. */
export interface LinkMember {
  /** `host:port` */
  readonly address: string;
  /** The identity of its disk. */
  readonly disk: string;
  /** Rises with every replacement of the node, as `DiskIdentity.since`: of two members the later one counts. */
  readonly since: number;
}

/** Which nodes were replaced, and by whom: several disks may greet under one name, and one of them is the node. */
export class LinkMembers {
  readonly #members = new Map<NodeId, LinkMember>();

  set(node: NodeId, member: LinkMember): void {
    this.#members.set(node, member);
  }

  forget(node: NodeId): void {
    this.#members.delete(node);
  }

  /** Where a node is since it was replaced; undefined if it was not. */
  addressOf(node: NodeId): string | undefined {
    return this.#members.get(node)?.address;
  }

  /** Whether a greeting tells of a replacement that is not known here yet. */
  isBehind({ from, since }: Hello): boolean {
    return since > (this.#members.get(from)?.since ?? 0);
  }

  /** Why the disk that greets is not the node: not yet (`unavailable`), or not any more (`replaced`). Undefined if it is. */
  validate({ from, identity, waits, since }: Hello): SynodError | undefined {
    const member = this.#members.get(from);
    if (member?.disk === identity) return undefined;
    if (waits) return new SynodError('unavailable', `${from} on disk ${identity} is not accepted yet`);
    return member && member.since > since ? supersededBy(from, member) : undefined;
  }
}

/** What a disk is told whose name another one has. */
export function supersededBy(node: NodeId, { disk, address }: LinkMember): SynodError {
  const message = `${node} was replaced by disk ${disk} at ${address}: its former disk is no longer a member`;
  return new SynodError('replaced', message);
}
