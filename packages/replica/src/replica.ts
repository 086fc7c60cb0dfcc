/// <reference lib="esnext.disposable" preserve="true" />
import { EventEmitter } from 'node:events';
import { checkServer } from '@synod/cluster/internal/check-server';
import {
  SynodError,
  unknownFieldCheck,
  wrongOptionCheck,
  type EventLevel,
  type NodeId,
  type OptionNames,
} from '@synod/kernel';
import { checkFunction, invalid, textOf } from '@synod/kernel/internal/arguments';
import { realTime } from '@synod/kernel/internal/real-time';
import type { Change } from '@synod/paxos/multi';
import type { BackupPage } from '@synod/server/internal/backup';
import type { Gauge } from '@synod/server/internal/gauges';
import { afterSpending } from './calls/calls.js';
import type { ReplicaDriver } from './node/driver.js';
import type { ReplicaNode } from './node/replica-node.js';
import { sleep } from './node/sleep.js';
import type { CallOptions, SubmitOptions } from './options.js';
import { eventNames, type ReplicaEventName, type ReplicaStatus } from './status.js';

/**
 * `addServer` checks every `pollMs` whether the new server has its vote. If there is no link to that server for
 * `absentMs`, it assumes that the server has not been started, and stops waiting.
 */
const joining = { pollMs: 20, absentMs: 1_500 };

const callOptions: OptionNames<CallOptions> = { signal: true, timeoutMs: true };
const submitOptions: OptionNames<SubmitOptions> = { ...callOptions, id: true, sufficientVersion: true };
const serverFields: OptionNames<NewServer> = { id: true, address: true, learner: true };
const warnOfUnknownOptions = wrongOptionCheck(process, {});
const warnOfUnknownFields = unknownFieldCheck(process, callOptions);

/** The interface through which a `Replica` reaches the server that runs it: a real, in-memory or simulated one. */
export interface ReplicaHost extends Pick<Replica<never, never>, 'id' | 'ended' | 'stop'> {
  /** Reads the records of the server's store, as of one moment. A simulated host lacks this method. */
  backupPages?(): AsyncIterable<BackupPage>;
  /** @internal A host without files lacks this method. */
  release?(): Promise<void>;
  /** @internal */
  diskProblem?(): string | undefined;
  /** @internal A host without real links lacks this method. */
  reachesMajority?(): boolean;
}

/** Hooks through which a package that builds on the replica, such as the key-value store, extends its server. */
export interface ServerAdditions {
  /** Returns additional gauges. It is called at each scrape of `/metrics`. */
  readonly gauges: () => readonly Gauge[];
  /** @internal Why the state machine refuses writes although the server is ready. */
  readonly warning?: () => string | undefined;
  /**
   * Returns the oldest version of the peer protocol to accept, or undefined for the default. This shuts out older
   * releases that would misread the state machine's commands.
   */
  readonly oldestLinkVersion: () => number | undefined;
}

/** A server to add. */
export interface NewServer {
  readonly id: NodeId;
  /** The `host:port` at which peers reach the new server. */
  readonly address: string;
  /**
   * If true, the server gets no vote, or loses the one that it has. If false, a learner becomes a voter. By default a
   * new server becomes a voter, and an existing member keeps its role.
   */
  readonly learner?: boolean | undefined;
}

/**
 * One server of a replicated state machine, running in this process. {@link startReplica} creates it.
 *
 * @example Write through the log, then read up-to-date state.
 * ```ts
 * import type { Replica } from '@synod/replica';
 *
 * // `counter` is the state that `apply` changes.
 * async function addAndRead(replica: Replica<number, number>, counter: { value: number }): Promise<number> {
 *   await replica.submit(5);
 *   await replica.sync(); // includes what other servers have acknowledged meanwhile
 *   return counter.value;
 * }
 * ```
 */
export class Replica<Command, Result> {
  /**
   * @internal The hooks of a package that builds on the replica. They are kept here, because a replica with `discover`
   * that is removed and rejoins gets a new server but keeps this object.
   */
  additions: ServerAdditions | undefined;
  readonly #driver: ReplicaDriver<Command, Result>;
  readonly #host: ReplicaHost;
  readonly #events = new EventEmitter();

  constructor(driver: ReplicaDriver<Command, Result>, host: ReplicaHost) {
    this.#driver = driver;
    this.#host = host;
    // Emit the events in a microtask, so that a listener that throws cannot interrupt a step of the protocol.
    driver.onChange = (events, status) => {
      for (const event of events) realTime.queueMicrotask(() => this.#events.emit(event, status));
    };
  }

  /** The id of this server. */
  get id(): NodeId {
    return this.#host.id;
  }

  /** Whether the state includes all that was committed before the cluster admitted this server's disk. */
  get hasCaughtUp(): boolean {
    return this.#node.hasCaughtUp;
  }

  /** @internal Whether this replica was started with `discover`. */
  get isInstance(): boolean {
    return this.#node.isInstance;
  }

  /**
   * The election round of the newest leader that this server knows of, like a term in Raft. After a restart, it begins
   * at the round of the last committed block.
   */
  get term(): number {
    return this.#node.term;
  }

  /** Whether this replica refuses new calls, because it is stopping or has ended. */
  get isStopping(): boolean {
    return this.#node.isStopping;
  }

  /** Resolves when the replica stops serving: to the error that ended it, or to undefined after `stop`. */
  get ended(): Promise<Error | undefined> {
    return this.#host.ended;
  }

  /**
   * Commits a command and applies it. When this resolves, the command is durable on a majority, and every server
   * applies it at the same position. Any server takes commands, and those of one server keep their order, except that
   * one with `sufficientVersion` may overtake those that wait for their version. Concurrent commands may share a block.
   *
   * @param command - Any value that JSON, or the `codec`, can represent in up to 1.5 MiB.
   * @param options - An `id` that makes a retry safe, a time limit or a signal: see {@link SubmitOptions}.
   * @returns What `apply` returned for the command on this server.
   * @throws {@link SynodError} with `definite: true` if this call committed nothing and never will, or
   *   `definite: false` if it may have or may still. Retry such a command only with the same `id`. The code is
   *   `invalid_argument` if the command cannot be encoded or is too large; `no_quorum` or `not_ready` if
   *   `quorumTimeoutMs` passes; `deadline` if `timeoutMs` passes; `cancelled` if the signal aborts; `unavailable` if
   *   the replica stops; and `diverged` if a majority has contradicted this server's state.
   * @throws Whatever `apply` threw for the command, which is committed in that case.
   *
   * @example Retry a command whose outcome is unknown. The id keeps it from being applied twice.
   * ```ts
   * import { SynodError, type Replica } from '@synod/replica';
   *
   * async function deposit(replica: Replica<number, number>, paymentId: string, amount: number): Promise<number> {
   *   try {
   *     return await replica.submit(amount, { id: paymentId, timeoutMs: 5_000 });
   *   } catch (error) {
   *     if (!(error instanceof SynodError) || error.definite) throw error;
   *     return replica.submit(amount, { id: paymentId });
   *   }
   * }
   * ```
   */
  submit(command: Command, options?: SubmitOptions): Promise<Result> {
    warnOfUnknownOptions('submit', options, submitOptions);
    return new Promise((resolve, reject) => this.#node.submit(command, optionsOf(options), { resolve, reject }));
  }

  /**
   * Waits until the local state includes every command that any server acknowledged before this call, so that a read
   * that follows is linearizable. The leader confirms with a majority that it still leads, without a disk write and
   * without relying on clocks. Concurrent calls share that round.
   *
   * @throws {@link SynodError} `no_quorum` or `not_ready` if `quorumTimeoutMs` passes; `deadline` if `timeoutMs`
   *   passes; `cancelled` if the signal aborts; `unavailable` if the replica stops; `diverged` if a majority has
   *   contradicted this server's state. A retry is always safe.
   *
   * @example A linearizable read.
   * ```ts
   * import type { Replica } from '@synod/replica';
   *
   * // `counter` is the state that `apply` changes.
   * async function read(replica: Replica<number, number>, counter: { value: number }): Promise<number> {
   *   await replica.sync({ timeoutMs: 5_000 });
   *   return counter.value;
   * }
   * ```
   */
  sync(options?: CallOptions): Promise<void> {
    warnOfUnknownOptions('sync', options, callOptions);
    return new Promise((resolve, reject) => this.#node.sync(optionsOf(options), { resolve, reject }));
  }

  /**
   * Takes a snapshot of this server's state, and resolves when it is stored. It needs no majority, and has no time
   * limit unless you give one. As after any snapshot, the log before it is then deleted, except for the last blocks,
   * which lagging peers may need.
   *
   * @throws {@link SynodError} `config` without the option `snapshot` for the active version; `diverged` if a majority
   *   has contradicted this server's state; `unavailable` if the replica stops.
   * @throws Whatever `snapshot` threw.
   */
  takeSnapshot(options?: CallOptions): Promise<void> {
    warnOfUnknownOptions('takeSnapshot', options, callOptions);
    return new Promise((resolve, reject) => this.#node.takeSnapshot(optionsOf(options), { resolve, reject }));
  }

  /**
   * Adds a server, which starts with `join`. It catches up without a vote and then gets one. If the new server is
   * running, this call waits until it has its vote, for as long as `timeoutMs` or `quorumTimeoutMs` allows; otherwise
   * it resolves once the server is a member. The wait for the vote also ends, without an error, if the signal aborts or
   * the majority is lost. A repeat changes nothing, and concurrent changes take effect one after another.
   *
   * @throws {@link SynodError} `invalid_argument` if the id or the address belongs to another server; `no_quorum` if no
   *   majority answers in time.
   */
  async addServer(server: NewServer, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions('addServer', options, callOptions);
    const { id, address, learner } = checkNewServer(server);
    const { signal, timeoutMs = this.#node.quorumTimeoutMs } = optionsOf(options);
    const { clock } = this.#node;
    const beganAt = clock.now();
    await this.#change({ type: 'add', id, address, learner }, options);
    const deadline = beganAt + timeoutMs;
    let seenAt = clock.now();
    while (clock.now() < deadline) {
      const { members, hasMajority } = this.status();
      const member = members.find((each) => each.id === id);
      if (member?.role !== 'joining' || !hasMajority || signal?.aborted) return;
      // Check the link before the elapsed time, so that a pause of this process is not taken for the new server's
      // absence.
      if (member.connected) seenAt = clock.now();
      if (clock.now() - seenAt >= joining.absentMs) return;
      await sleep(clock, joining.pollMs);
    }
  }

  /**
   * Removes a server, which may be this one or the leader. If it is running, it ends with `removed`, or with `discover`
   * joins again with an empty store, unless its state may be wrong.
   *
   * @throws {@link SynodError} `unknown_server` if no member has this id; `invalid_argument` for the last voter;
   *   `no_quorum` if the remaining voters would have no majority in reach.
   */
  async removeServer(id: NodeId, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions('removeServer', options, callOptions);
    if (typeof id !== 'string') throw new SynodError('invalid_argument', `id: must be a string, got ${typeof id}`);
    await this.#change({ type: 'remove', id }, options);
  }

  /**
   * Asks the voter `to` to take over the leadership, and returns at once. Nothing happens unless this server leads and
   * reaches that voter. The event `leader` shows the outcome.
   */
  handOver(to: NodeId): void {
    this.#node.handOver(to);
  }

  /**
   * Removes this server from the cluster, and stops it. An instance (a server with `discover`) first hands its vote to
   * a learner. Without one, the cluster has a voter less until another instance joins. The call waits for a learner for
   * at most 20 seconds, or half of `timeoutMs` if that is less.
   *
   * @throws {@link SynodError} as `removeServer` does. The server then keeps running.
   */
  async leave(options?: CallOptions): Promise<void> {
    warnOfUnknownOptions('leave', options, callOptions);
    const { clock } = this.#node;
    const startedAt = clock.now();
    // If this instance has been removed and is rejoining, the sync waits until it is a member again. Only then can it
    // ask for its own removal.
    await this.sync(options);
    const remaining = afterSpending(optionsOf(options), clock.now() - startedAt);
    await new Promise<void>((resolve, reject) => this.#driver.leave(remaining, { resolve, reject }));
    await this.stop();
  }

  /** Returns this server's present view of the leader, the members and its own progress, without asking its peers. */
  status(): ReplicaStatus {
    return this.#node.status();
  }

  /**
   * Adds an event of your own to this server's event log, which is not replicated. `kind` names its type, for example
   * `lease-expired`.
   */
  log(level: EventLevel, kind: string, message: string, fields?: Readonly<Record<string, string>>): void {
    this.#node.report(level, kind, message, fields);
  }

  /**
   * Calls `listener` with the new status when the part of the status that `event` names has changed. Quick changes, as
   * of `lag`, may be merged or missed. An unknown event name causes a process warning.
   *
   * @throws {@link SynodError} `invalid_argument` if `listener` is not a function.
   */
  on(event: ReplicaEventName, listener: (status: ReplicaStatus) => void): this {
    warnIfUnknown(event);
    this.#events.on(textOf(event), checkFunction('listener', listener));
    return this;
  }

  /**
   * Calls `listener` with the new status at the next `event` only.
   *
   * @throws {@link SynodError} `invalid_argument` if `listener` is not a function.
   */
  once(event: ReplicaEventName, listener: (status: ReplicaStatus) => void): this {
    warnIfUnknown(event);
    this.#events.once(textOf(event), checkFunction('listener', listener));
    return this;
  }

  /**
   * Removes a listener that was added with `on` or `once`.
   *
   * @throws {@link SynodError} `invalid_argument` if `listener` is not a function.
   */
  off(event: ReplicaEventName, listener: (status: ReplicaStatus) => void): this {
    this.#events.off(textOf(event), checkFunction('listener', listener));
    return this;
  }

  /** Removes a listener, as `off` does. This alias lets the function `once` of `node:events` work on a replica. */
  removeListener(event: ReplicaEventName, listener: (status: ReplicaStatus) => void): this {
    return this.off(event, listener);
  }

  /**
   * Stops this server, without removing it from the cluster (with `discover`, see `removeAfterMs`). The stop gives
   * calls in flight a few seconds to finish, hands the leadership over, and closes the connections and the store. New
   * calls, and those that do not finish in time, reject with `unavailable`. The stop may also wait up to 20 seconds for
   * a server with `discover` to hand over its vote, and as long for a last snapshot that keeps results for retries.
   */
  stop(): Promise<void> {
    return this.#host.stop();
  }

  /**
   * @internal Like `stop`, but resolves as soon as another server can take the ports and the store. The log may still be
   * open.
   */
  release(): Promise<void> {
    return this.#host.release?.() ?? this.#host.stop();
  }

  /** Stops the replica at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /**
   * @internal Describes the problem while this server's writes do not become durable. Only for probes and the status.
   */
  get diskProblem(): string | undefined {
    return this.#host.diskProblem?.();
  }

  /** @internal Whether this server has a majority, as `/readyz` and the metrics judge it. Only for probes. */
  get reachesMajority(): boolean {
    return this.#host.reachesMajority?.() ?? this.status().hasMajority;
  }

  /** @internal Reads the records of this server's store, for a backup from within the same process. */
  backupPages(): AsyncIterable<BackupPage> {
    return this.#host.backupPages!();
  }

  /** The current node. Do not cache it: an instance that is removed and rejoins gets a new one. */
  get #node(): ReplicaNode<Command, Result> {
    return this.#driver.node;
  }

  #change(change: Change, options: CallOptions | undefined): Promise<number> {
    return new Promise((resolve, reject) => this.#node.change(change, optionsOf(options), { resolve, reject }));
  }
}

/** Warns of an unknown event name. `error` is allowed, because `once` and `on` of `node:events` listen for it too. */
function warnIfUnknown(event: string): void {
  if (event === 'error' || (eventNames as readonly string[]).includes(event)) return;
  const message = `a replica has no event '${textOf(event)}'. Its events are ${eventNames.join(', ')}`;
  process.emitWarning(message, { code: 'SYNOD_UNKNOWN_EVENT' });
}

const noOptions = {};

/** Anything but an object is ignored, because `commands.map(replica.submit, replica)` passes an index. */
function optionsOf<T extends object>(options: T | undefined): Partial<T> {
  return typeof options === 'object' && options !== null ? options : noOptions;
}

function checkNewServer(server: NewServer): NewServer {
  warnOfUnknownFields('addServer', server, serverFields);
  const { id, address, learner } = optionsOf(server);
  if (learner !== undefined && typeof learner !== 'boolean') {
    throw invalid('learner', 'be true or false', learner);
  }
  const { servers } = checkServer({ cluster: 'any', id, address }, 'addServer', 'invalid_argument');
  return { ...servers[0]!, learner };
}
