import type { Item } from '../messages.js';
import type { Timestamp } from '../timestamp.js';

/** A peer's reply that a coordinator has counted towards the quorum of a phase. */
export interface CountedReply {
  readonly operation: 'read' | 'write';
  /** The replies to the phase so far, this one and the node's own included. */
  readonly heard: number;
  readonly quorum: number;
  /** The timestamp that the round writes, if its write phase has begun. Otherwise the newest among the replies. */
  readonly cell: Timestamp | undefined;
  /** The reply completed a read phase, and a write phase follows. */
  readonly beginsWritePhase: boolean;
  /** The request number of the round's phase after this reply. */
  readonly phaseNumber?: number;
}

/** Observes how coordinators count replies, which the output of a machine's step does not always show. */
export interface ReplyWitness {
  /** `counted` is called only while this is true. */
  readonly isWatching: boolean;
  counted(item: Item, reply: CountedReply): void;
}
