import { Effects, type NodeId, type RecordReader, type Time } from '@synod/kernel';
import type { Head } from './model.js';
import type { Body, MultiOptions, MultiProtocol, Tuning } from './protocol.js';
import type { MultiRecord } from './records.js';

/**
 * The effects of a step, and the head of the log after it. The application may apply the blocks up to that head once
 * the kernel has released the effects, which it does when their writes are durable.
 */
export class MultiOutput extends Effects<MultiProtocol> {
  head!: Head;
}

/** What a server last heard from a peer. */
export interface Peer {
  heardAt: Time;
  /** @internal When a part of a long message last arrived, if that was after `heardAt`. */
  arrivingAt?: Time;
  /** The peer's committed height. */
  height: number;
  /** The height of the snapshot that this server last offered to the peer; 0 if none. */
  offered: number;
  /** @internal Until when the blocks or chunks that the peer has asked for may be in transit. */
  fetchesUntil?: Time | undefined;
  /** The identity of the peer's disk, if that disk was admitted at the cluster's bootstrap and not by a later block. */
  founderDisk: string | undefined;
}

/** The part of `Context` that components such as `Log`, `Identity` and `Snapshots` use during a step. */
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
