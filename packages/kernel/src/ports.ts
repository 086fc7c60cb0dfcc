import type { ByteWriter } from './encoding/bytes.js';
import type { ClusterView } from './disk/disk-contract.js';
import type { Machine, NodeId, Outgoing, Output, Input, Protocol, Put, Time } from './machine.js';
import type { DiskEpoch, DiskState } from './disk/disk-state.js';

/**
 * The ports of a node: what the loop needs from the world. Every port has an in-memory implementation in this
 * package and a suite in `@synod/kernel/testing` that any implementation must pass.
 */

/** A value to store under a key, or `undefined` to remove the key. */
export type StorageWrite = Put<Uint8Array>;

/** A half-open range of keys, by code unit order. */
export interface KeyRange {
  /** Inclusive. */
  readonly from: string;
  /** Exclusive. */
  readonly to: string;
}

/** Ordered, durable key-value storage. Keys are ASCII; values are bytes that the storage must not modify. */
export interface Storage {
  /** The disk's identity, and its state when this process opened it. */
  readonly opening: DiskEpoch;
  /** The number of the disk's last durable write. It increases with every write that changes something. */
  readonly lastNumber: number;
  /**
   * Writes a batch atomically and durably, in call order. After a crash, a prefix of the calls remains.
   *
   * @param batch - The changes. The storage takes ownership of them.
   * @param done - Called once the batch is durable, or with an error. After the first failure every later call gets
   *   that error, and nothing more becomes durable.
   */
  write(batch: readonly StorageWrite[], done: (error?: Error) => void): void;
  /**
   * Reads one value, including writes in flight.
   *
   * @throws {@link SynodError} `corrupt` if the checksum fails.
   */
  get(key: string): Uint8Array | undefined;
  /** Reads a range in key order, including the writes that were in flight at the time of the call. */
  scan(range: KeyRange): AsyncIterable<readonly [key: string, value: Uint8Array]>;
  /** Waits for writes in flight, then releases the store. */
  close(): Promise<void>;
}

/** Converts a machine's records to stored bytes and back. */
export interface RecordCodec<R> {
  /** Appends the record to `writer`, whose buffer is shared by all records of one write. */
  encode(key: string, record: R, writer: ByteWriter): void;
  /** Decodes a stored record. Throws {@link SynodError} `corrupt` if the bytes are invalid. */
  decode(key: string, bytes: Uint8Array): R;
}

/** What a node says about its history. A peer of an earlier release names no founding and has no view. */
export interface HistoryClaim {
  /** The name of its disk, as in {@link DiskEpoch}. */
  readonly disk: string;
  /** The id of the backup that its cluster was restored from, if it was. */
  readonly generation: string | undefined;
  /** The disks that name its founding, in order. Empty while it belongs to none. */
  readonly founding: readonly string[];
  readonly view?: ClusterView | undefined;
}

/** Decides whether a peer belongs to the same history. A transport asks it before anything else that a peer says counts. */
export interface HistoryGate {
  /** This node's claim. Read it for every connection, and after {@link Transport.restate}. */
  readonly claim: HistoryClaim;
  /** Returns why a peer is refused, or undefined. The refusal must not stop that peer. */
  judge(peer: NodeId, claim: HistoryClaim): string | undefined;
  /** The peer's next messages come with this claim, which `judge` has passed. */
  accept(peer: NodeId, claim: HistoryClaim): void;
}

/** The callbacks through which a {@link Transport} notifies and queries its node. */
export interface TransportEvents<M> {
  /** The disk state to send in each handshake. Read it for every connection, because `admission` changes. */
  readonly standing: DiskState;
  /** Undefined if the machine has no `clusterView`. */
  readonly history?: HistoryGate | undefined;
  /**
   * A peer requests a link. Until its process is accepted, none of its messages may be delivered, although messages
   * from an earlier process of that peer still may. Once it is accepted, messages from the peer's other disks must be
   * dropped, because the loop attributes each message to the `admission` that it accepted last.
   *
   * @returns The reason for refusing the peer, or undefined to accept it.
   */
  greet(peer: NodeId, standing: DiskState): string | undefined;
  /** A message arrived. */
  deliver(from: NodeId, message: M): void;
  /** The peer's current process reported that its disk holds `number` writes. */
  heard(peer: NodeId, number: number): void;
  /** The link to a peer came up or went down. */
  link(peer: NodeId, up: boolean): void;
  /** A peer refused this node, because this node's disk holds less than the peer remembers. */
  refused(reason: string): void;
}

/**
 * Carries messages between nodes. It may lose, delay, duplicate and reorder them, but never alters or invents one. The
 * loop delivers a node's messages to itself without the transport.
 */
export interface Transport<M> {
  /** Starts delivering. Called once. */
  start(events: TransportEvents<M>): void;
  /**
   * Sends the messages of one turn, in order. It never blocks or throws; what cannot be sent is dropped.
   *
   * @param messages - The same message object may appear for several peers, and should be encoded once.
   * @param number - How many writes this node's disk holds. Every recipient learns it with the message.
   */
  send(messages: readonly Outgoing<M>[], number: number): void;
  /** Sends the write count to each linked peer that has not yet received one as high over its current link. */
  announce(number: number): void;
  /**
   * Applies back pressure while the disk is slow, because accepted input stays in memory until it is durable. While
   * `held` is true, incoming messages wait or are dropped. A transport without this method keeps delivering.
   */
  hold?(held: boolean): void;
  /** The claim of `TransportEvents.history` has changed. Each peer must get it before any later message. */
  restate?(): void;
}

/** Time and scheduling. The loop uses no timers directly, so that a simulator can control them. */
export interface Clock {
  /** The current monotonic time. */
  now(): Time;
  /** Runs `task` once at `time` or as soon after as possible. Returns a function that cancels it. */
  at(time: Time, task: () => void): () => void;
  /** Runs `task` once at the end of this turn, after the inputs that are already waiting. */
  soon(task: () => void): void;
  /**
   * While the event loop is busy, runs `task` right after the current callback, ahead of inputs that are waiting.
   * Otherwise it does nothing and returns false.
   *
   * @internal
   */
  hurry?(task: () => void): boolean;
  /**
   * Runs `task` right after the current callback and its microtasks, ahead of inputs that are waiting. It is for work
   * that no further input could join. A chain of such tasks would starve timers and sockets.
   *
   * @internal
   */
  afterCallback?(task: () => void): void;
  /**
   * Like `soon`, for a task that passes on what the turn has gathered. The tasks that it gives to `soon` itself follow
   * in the same turn, because the inputs that could join them have all arrived.
   *
   * @internal
   */
  gather?(task: () => void): void;
  /** @internal About how long a turn of the event loop has lately taken, or 0 if it is not busy. */
  busyMs?(): number;
}

/** Uniform numbers in [0, 1). Seeded in the simulator. */
export type Random = () => number;

/**
 * Watches what a loop does. Its methods are optional, and must not throw or modify their arguments. They may change
 * what lies outside the machine: a replica applies its commands from `released`. They reach the machine only by `invoke`.
 */
export interface Observer<P extends Protocol = Protocol> {
  /** The machine handled an input. The effects are not durable yet. */
  stepped?(input: Input<P>, output: Output<P>, now: Time): void;
  /** A group of steps became durable. The write had `puts` changes and took `ms` milliseconds. */
  written?(puts: number, ms: number): void;
  /** The messages and results of a step were released. Called in step order. */
  released?(output: Output<P>, input: Input<P>): void;
  /** A message arrived. Called before the step that handles it. */
  received?(from: NodeId, message: P['message'], now: Time): void;
}

/**
 * Stops the process at a named point, for tests that kill a server in the middle of a protocol step.
 * A loop without this port has no failpoints.
 */
export interface Failpoints<P extends Protocol = Protocol> {
  /** A group of steps reached `point`. */
  reached(point: 'before-write' | 'after-write' | 'after-release', group: readonly Stepped<P>[]): void;
}

/** The input and output of one step. */
export interface Stepped<P extends Protocol> {
  readonly input: Input<P>;
  readonly output: Output<P>;
}

/** Reads a machine's own records synchronously. It sees the writes of all earlier steps, durable or not. */
export interface RecordReader<R> {
  get(key: string): R | undefined;
}

/**
 * Rebuilds a machine from its stored records. They are passed one at a time, so that a large state is not held in
 * memory twice.
 */
export interface MachineBuilder<P extends Protocol> {
  /** Receives one record in the range {@link MachineDefinition.live}. Records arrive in key order. */
  add(key: string, record: P['record']): void;
  /** Returns the machine. Called once, after the last record. */
  build(): Machine<P>;
}

/** Describes how a machine's records are stored, and how the machine is rebuilt from them. */
export interface MachineDefinition<P extends Protocol> {
  /** Encodes and decodes the records. */
  readonly codec: RecordCodec<P['record']>;
  /** The keys that are read at start; the others stay in storage until the machine asks for one. */
  readonly live: KeyRange;
  /**
   * Begins a recovery. Called at every start, also on an empty disk.
   *
   * @param reader - Reads records outside `live`, such as a long history. The machine may keep it.
   * @param now - The time of the start.
   */
  recover(reader: RecordReader<P['record']>, now: Time): MachineBuilder<P>;
}
