/**
 * The contract between a protocol and everything around it.
 *
 * A protocol is a pure machine: inputs in, a record of effects out. It reads no clock, draws no random number of
 * its own, performs no IO and awaits nothing, so that the server, the embedded mode and the simulator run the very
 * same code. (The shape follows etcd-io/raft's `Ready`: effects whose fields state their obligations.)
 */
import type { DiskMembers, SenderDisk } from './disk/disk-contract.js';
import type { NodeId } from './node-id.js';

export type { NodeId };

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
 * - `deliver`: a message arrived.
 * - `link`: the connection to a peer came up or went down. This hints at liveness, never at what the peer knows.
 * - `wake`: the time in {@link Machine.wakeAt} has come.
 * - `turn`: the last input of a turn, for a machine that set {@link Machine.hasGathered}.
 */
export type Input<P extends Protocol> =
  | { readonly kind: 'invoke'; readonly id: OperationId; readonly command: P['command'] }
  | ({ readonly kind: 'deliver'; readonly from: NodeId; readonly message: P['message'] } & SenderDisk)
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
 * performs no IO and awaits nothing, so servers and the simulator run the same code. Its inherited members are optional,
 * and matter only if the protocol replaces lost disks.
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
export interface Machine<P extends Protocol> extends DiskMembers {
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
