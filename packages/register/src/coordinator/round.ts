import { Quorum, type NodeId, type OperationId, type Time } from '@synod/kernel';
import type { Cell } from '../replica/cell.js';
import type { ReplicaSet } from '../replica-set.js';
import { compareTimestamps, isNewer } from '../timestamp.js';

/** A client operation that waits for its answer. */
export interface Operation {
  readonly id: OperationId;
  readonly arrived: Time;
}

export interface WriteOperation extends Operation {
  /** The value to write, or undefined for a deletion. */
  readonly value: Uint8Array | undefined;
  readonly alone: boolean;
}

/** One phase: a request to replicas, and the replies so far. */
export interface Phase {
  /** The request number, which replies must carry to count for this phase. */
  readonly number: number;
  /** The cell that a write phase stores on the replicas. Undefined in a read phase. */
  readonly imposed: Cell | undefined;
  /** The replicas that have replied. A quorum is a majority of the whole replica set, even if fewer were asked. */
  readonly heard: Quorum;
  /** The replicas that the request was sent to. */
  asked: readonly NodeId[];
  readonly beganAt: Time;
  /** When the request was last sent. */
  sentAt: Time;
  /** Whether a timeout has caused the request to be resent, or to be sent to more replicas. */
  isRepeated: boolean;
}

/**
 * One run of the algorithm for one register and a batch of operations that arrived before it began: a read phase, a
 * write phase, or one after the other.
 */
export class Round<O extends Operation> {
  readonly key: string;
  set: ReplicaSet;
  /** The operations that share this round, in order of arrival. */
  readonly operations: O[];
  phase: Phase | undefined;
  #replies = 0;
  #highest: Cell | undefined;
  /** How many replies carried the highest timestamp. */
  #agreeing = 0;

  constructor(key: string, set: ReplicaSet, operations: O[]) {
    this.key = key;
    this.set = set;
    this.operations = operations;
  }

  /** Starts a phase, with no replies counted yet. */
  enter(number: number, imposed: Cell | undefined, asked: readonly NodeId[], now: Time): void {
    if (imposed === undefined) {
      this.#replies = this.#agreeing = 0;
      this.#highest = undefined;
    }
    const heard = new Quorum(this.set.replicas);
    this.phase = { number, imposed, heard, asked, beganAt: now, sentAt: now, isRepeated: false };
  }

  /** Counts one reply to the read phase, and keeps its cell if that is the newest so far. */
  learn(cell: Cell | undefined): void {
    this.#replies++;
    if (cell && isNewer(cell, this.#highest)) {
      this.#highest = cell;
      this.#agreeing = 1;
    } else if (cell && compareTimestamps(cell, this.#highest!) === 0) {
      this.#agreeing++;
    }
  }

  /** The newest cell among the replies; undefined if none carried a cell. */
  get highest(): Cell | undefined {
    return this.#highest;
  }

  /** Every reply carried the highest timestamp: a quorum holds it, and no write phase is needed to make it so. */
  get isUnanimous(): boolean {
    return this.#highest === undefined || this.#agreeing === this.#replies;
  }
}
