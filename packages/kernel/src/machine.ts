/**
 * The contract between a protocol and everything around it.
 *
 * A protocol is a pure machine: inputs in, a record of effects out. It reads no clock, draws no random number of
 * its own, performs no IO and awaits nothing, so that the server, the embedded mode and the simulator run the very
 * same code. (The shape follows etcd-io/raft's `Ready`: effects whose fields state their obligations.)
 */

/** A member's name, unique in its cluster: `S1`, or an access point such as `127.0.0.20:8000`. */
export type NodeId = string;

/** A disk's claim that peers have admitted it, that is, recorded it as the disk that votes under its node's name. */
export interface Admission {
  /** The disk's identity in the protocol. */
  readonly identity: string;
  /** The peers that admitted it. */
  readonly by: readonly NodeId[];
  /**
   * Peers with which it may serve although they have not admitted it, because a configuration names it. They count its
   * messages as those of this disk, but never refuse it for good: they may only have missed its admission.
   */
  readonly namedTo?: readonly NodeId[];
  /** The identities by which it knows the disks of peers. Another disk of such a peer may have missed its admission. */
  readonly peerDisks?: ReadonlyMap<NodeId, string>;
}

/** What a machine knows about its cluster. The loop needs it to keep the histories of a cluster name apart. */
export interface ClusterView {
  /**
   * What this disk is. An `empty founder` would vote once its peers have recorded it, and an `empty joiner` only after a
   * change of membership. A `sole founder` has founded its cluster alone, and nobody has joined it.
   */
  readonly role: 'empty founder' | 'empty joiner' | 'sole founder' | 'voter' | 'other';
  readonly members: readonly NodeId[];
  readonly voters: readonly NodeId[];
  /** @internal Further servers of its configuration. They are not its members, but what they claim must not be forgotten. */
  readonly listed?: readonly NodeId[];
  /** @internal The servers that must come to have one cluster id, if they may be more than its members. */
  readonly group?: ReadonlySet<NodeId> | undefined;
  /** The founders of which this node knows no disk, so that it would record the first one that it meets. */
  readonly vacant: readonly NodeId[];
  /** The name of the history that this node has just founded, if the founders have agreed on one. */
  readonly founding?: readonly string[];
}

/** @internal Tells a machine whose view has a `group` what its present step may do. See `disk/group-bootstrap.ts`. */
export interface ClusterIdSource {
  /** Whether the disk has a cluster id, or would get a safe one if this step gave the machine a history. */
  isIdAvailable(isReplacing?: boolean): boolean;
  /** Whether the sender of this step's message is known to have the id of this disk's group. */
  readonly isSenderOfGroup: boolean;
}

/** Milliseconds on the node's monotonic clock. Only differences are meaningful. */
export type Time = number;

/** Identifies an invocation until its result is released. Unique within one run of a node's process. */
export type OperationId = number;

/** The four types that define a protocol. */
export interface Protocol {
  /** A request from a local caller. */
  command: unknown;
  /** The answer to a command. */
  result: unknown;
  /** What nodes send to each other. Plain data that must not be mutated once sent. */
  message: unknown;
  /** What is stored under one key. Plain data that must not be mutated once persisted. */
  record: unknown;
}

/** Stores `value` under `key`, or removes the key if `value` is undefined. */
export interface Put<R> {
  readonly key: string;
  readonly value: R | undefined;
}

/** A message and its recipient. */
export interface Outgoing<M> {
  readonly to: NodeId;
  readonly message: M;
}

/** The result of the invocation `id`. */
export interface Completion<R> {
  readonly id: OperationId;
  readonly result: R;
}

/**
 * An event that a machine handles in one step.
 *
 * - `invoke`: a local caller submitted a command.
 * - `deliver`: a message arrived. `disk` is set if the sender claims that this node admitted its disk under that
 *   identity. `unproven` names peers on empty disks, whose word must neither admit this disk nor end an admitted one.
 * - `link`: the connection to a peer came up or went down. This hints at liveness, never at what the peer knows.
 * - `wake`: the time in {@link Machine.wakeAt} has come.
 * - `turn`: the last input of a turn, for a machine that set {@link Machine.hasGathered}.
 */
export type Input<P extends Protocol> =
  | { readonly kind: 'invoke'; readonly id: OperationId; readonly command: P['command'] }
  | {
      readonly kind: 'deliver';
      readonly from: NodeId;
      readonly message: P['message'];
      readonly disk?: string;
      readonly unproven?: readonly NodeId[];
    }
  | { readonly kind: 'link'; readonly peer: NodeId; readonly up: boolean }
  | { readonly kind: 'wake' }
  | { readonly kind: 'turn' };

/** The effects of one step, in the order in which the loop must carry them out. */
export interface Output<P extends Protocol> {
  /** Records to write atomically. They are durable before anything in this or a later output is released. */
  readonly persist: readonly Put<P['record']>[];
  /** Messages to send once the records are durable. A node's messages to itself wait like any other. */
  readonly send: readonly Outgoing<P['message']>[];
  /** Results to return to callers once the records are durable. */
  readonly complete: readonly Completion<P['result']>[];
}

/**
 * One node's instance of a protocol: a deterministic state machine that turns inputs into effects. It reads no clock,
 * performs no IO and awaits nothing, so servers and the simulator run the same code.
 *
 * @example A counter that answers only once its new value is durable.
 * ```ts
 * import { Effects, type Machine } from '@synod/kernel';
 *
 * type Counter = { command: number; result: number; message: never; record: number };
 *
 * function counterMachine(total: number): Machine<Counter> {
 *   return {
 *     wakeAt: undefined,
 *     step(input) {
 *       const effects = new Effects<Counter>();
 *       if (input.kind === 'invoke') {
 *         total += input.command;
 *         effects.put('total', total);
 *         effects.answer(input.id, total);
 *       }
 *       return effects;
 *     },
 *   };
 * }
 * ```
 */
export interface Machine<P extends Protocol> {
  /**
   * Handles one input. It must be synchronous, and may depend only on the machine's state, `input`, `now`, the records
   * that it reads, and the functions that its options have given it, such as `random`. A run replays exactly if those
   * functions answer the same way each time. So they must not read anything that the simulator does not control.
   *
   * @returns The effects for the loop to carry out.
   * @throws To stop the node, when an invariant is broken or serving would be unsafe.
   */
  step(input: Input<P>, now: Time): Output<P>;
  /** When the machine next needs a `wake` input, or undefined if it has no timer. Read after every step. */
  readonly wakeAt: Time | undefined;
  /**
   * True if the machine has batched output during this turn and needs a `turn` input to emit it. Read after the turn's
   * other inputs. The `turn` step is the last of its group, so its output may depend on all of them.
   */
  readonly hasGathered?: boolean;
  /**
   * The peers that have admitted this disk, for protocols in which a new disk can replace a lost one. The loop sends it
   * in every handshake, so that a superseded disk cannot pass for a new one.
   */
  readonly admission?: Admission | undefined;
  /**
   * Whether this node has admitted another disk of `peer` after the one with this identity. The loop then refuses the link.
   *
   * @param knownAs - The identity by which that disk knows this node's, if it says so.
   */
  isSuperseded?(peer: NodeId, identity: string, knownAs?: string): boolean;
  /**
   * Whether this disk belongs to one history of its cluster: it was admitted, or has taken data from a peer. From then on
   * the loop passes on no message with another cluster id. It needs `clusterView`.
   */
  readonly hasHistory?: boolean;
  /** What it knows about its cluster, and which peers have recorded this disk as a founder's. */
  clusterView?(): ClusterView & { readonly admittedBy: readonly NodeId[] };
  /** @internal Is called once, before the first step. */
  useIdSource?(source: ClusterIdSource): void;
}

/** The shared empty list, which is never modified. It is not frozen, because that would slow down iteration. */
const none: readonly never[] = [];

/**
 * Builds the {@link Output} of one step. Its lists are allocated on first use, because most steps have a single effect.
 *
 * @example
 * ```ts
 * import { Effects } from '@synod/kernel';
 *
 * const effects = new Effects<{ command: string; result: 'ok'; message: string; record: string }>();
 * effects.put('colour', 'blue'); // written first
 * effects.toAll(['S2', 'S3'], 'blue'); // sent once the write is durable
 * console.log(effects.persist.length, effects.send.length); // 1 2
 * ```
 */
export class Effects<P extends Protocol> implements Output<P> {
  persist: readonly Put<P['record']>[] = none;
  send: readonly Outgoing<P['message']>[] = none;
  complete: readonly Completion<P['result']>[] = none;

  /** Stores `value` under `key`, or deletes the key if `value` is undefined. */
  put(key: string, value: P['record'] | undefined): void {
    this.persist = withOneMore(this.persist, { key, value });
  }

  /** Sends a message to one node. */
  to(to: NodeId, message: P['message']): void {
    this.send = withOneMore(this.send, { to, message });
  }

  /** Sends the same message object to each member, which lets the transport encode it once. */
  toAll(members: Iterable<NodeId>, message: P['message']): void {
    for (const to of members) this.to(to, message);
  }

  /** Completes the invocation `id` with `result`. */
  answer(id: OperationId, result: P['result']): void {
    this.complete = withOneMore(this.complete, { id, result });
  }
}

function withOneMore<T>(list: readonly T[], item: T): readonly T[] {
  if (list === none) return [item];
  (list as T[]).push(item);
  return list;
}
