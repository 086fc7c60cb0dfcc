import { quorumSize, type NodeId } from '@synod/kernel';
import type { ReplicaReply } from '../protocol.js';
import { compareTimestamps } from '../timestamp.js';

/**
 * Counts the replies of a read that a client sends directly to a register's replicas. This is the read phase of the
 * algorithm (Cachin, Guerraoui, Rodrigues, algorithms 4.6 and 4.7). If a majority replies with the same timestamp, it
 * already holds that value durably, so no write phase is needed. If replies differ, the client must ask a replica to
 * read.
 *
 * Use one instance per read, and only with replies to requests that were sent after the read began.
 */
export class QuorumReadVotes {
  readonly #heard: NodeId[] = [];
  #first: ReplicaReply | undefined;
  #differs = false;

  /** Adds a reply. Each replica must be asked only once. */
  add(from: NodeId, reply: ReplicaReply): void {
    this.#first ??= reply;
    if (this.#heard.includes(from) || !agree(this.#first, reply)) this.#differs = true;
    else this.#heard.push(from);
  }

  /** Whether the replies disagree, so that further ones cannot help. */
  get differs(): boolean {
    return this.#differs;
  }

  /** Whether a majority agrees. The replies themselves give the number of replicas. */
  get agrees(): boolean {
    return this.#first !== undefined && !this.#differs && this.#heard.length >= quorumSize(this.#first.replicas);
  }
}

/**
 * Whether two replies have the same timestamp and belong to the same quorum. `basis` is a hash of the replica set, its
 * disks and the configuration id (see `QuorumId`).
 */
function agree(one: ReplicaReply, other: ReplicaReply): boolean {
  if (one.basis !== other.basis || one.replicas !== other.replicas) return false;
  if (!one.timestamp || !other.timestamp) return one.timestamp === other.timestamp;
  return compareTimestamps(one.timestamp, other.timestamp) === 0;
}
