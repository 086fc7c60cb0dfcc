import { Effects, type NodeId, type RecordReader, type Time } from '@synod/kernel';
import type { Head } from './model.js';
import type { Body, MultiOptions, MultiProtocol, Tuning } from './protocol.js';
import type { MultiRecord } from './records.js';

/** The effects of a step, and the head of the log after it. Once they are released, that head may be applied. */
export class MultiOutput extends Effects<MultiProtocol> {
  head!: Head;
}

/** What a server last heard from a peer. */
export interface Peer {
  heardAt: Time;
  /** Its committed height. */
  height: number;
  /** The height of the snapshot that it was last offered. */
  offered: number;
  /** The identity of its disk, if it is a founder. */
  founderDisk: string | undefined;
}

/** What the durable parts of a server see of the current step. `Context` implements and documents it. */
export interface Step {
  readonly self: NodeId;
  readonly options: MultiOptions;
  readonly tuning: Tuning;
  readonly reader: RecordReader<MultiRecord>;
  readonly linked: ReadonlySet<NodeId>;
  readonly peers: ReadonlyMap<NodeId, Peer>;
  readonly now: Time;
  readonly effects: MultiOutput;
  readonly timeoutMs: number;
  send(to: NodeId | Iterable<NodeId>, body: Body): void;
  isLive(id: NodeId): boolean;
}
