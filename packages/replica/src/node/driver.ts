// Starts and stops a replica. The real server, the one in memory, the simulator and the tests all use this driver, and differ only
// in their host, which owns the disk, the network and the loop.
//
// A start:
//
// 1. The host calls `define`, and lets a loop recover the log from the disk. That makes a `ReplicaNode`.
// 2. Once the loop takes commands, the host calls `serverStarted`, and the node replays its disk.
// 3. The driver calls `onReplayed`, and the host gives the replica to the program. One turn later the node is live.
//
// A stop: the host calls `beginStop` and `finishWork`, stops its loop, and calls `serverEnded`.
//
// A failure: the host calls `serverEnded` with the cause. If that is the removal of an instance, the driver asks the host to
// `rejoin`, and the start begins again on an empty disk. The application's state stays in memory, so the next node skips the blocks
// that it includes. The program keeps its replica, and the calls that had not been sent go on.
import { SynodError, type Input, type MachineDefinition, type Output } from '@synod/kernel';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import type { MultiProtocol } from '@synod/paxos/multi';
import { addAbortListener, afterSpending } from '../calls/calls.js';
import { doubtAtRejoin } from '../comparison/findings.js';
import type { CallOptions } from '../options.js';
import type { Settle } from '../ports/ports.js';
import { isRemoval } from './rejoin.js';
import { defineNode, type ReplicaNode, type ReplicaNodeOptions } from './replica-node.js';
import type { StatusOwner } from './status-tracker.js';

/** How long an instance tries to hand over its vote. */
const resignMs = 20_000;
/** How long a stop waits for the snapshot that keeps the results of commands. */
const saveResultsMs = 20_000;
/** A longer wait for either causes a warning. */
const quietWaitMs = 5_000;
/** How long a stop waits for another server to take the leadership. */
const handOverMs = 500;

/** What a driver asks of whatever runs its servers. */
export interface ServerHost {
  /** The state cannot follow the log any further. The host must end the server at once, with this cause. */
  fail(error: Error): void;
  /** The instance was removed. The host must replace its store with an empty one, and start another server. */
  rejoin?(): void;
  /** A server has replayed its disk. */
  onReplayed?(): void;
  /** The last server has ended. The error is undefined if the program has asked for that. */
  onEnded?(error: Error | undefined): void;
}

/** Takes the nodes of one replica through their phases, one node after another. */
export class ReplicaDriver<Command, Result> {
  /** Receives the events of whichever node runs. */
  onChange: StatusOwner['onChange'] | undefined;
  readonly #host: ServerHost;
  /** The options of the latest server. */
  #options: ReplicaNodeOptions<Command> | undefined;
  /** The latest node. It stays after its end, so that it can answer the program. */
  #node: ReplicaNode<Command, Result> | undefined;
  /** Leaving is no phase, because the node serves as before, and a stop usually follows before the removal arrives. */
  #isLeaving = false;
  /** Each of these ends one wait for the cluster. */
  readonly #waits = new Set<() => void>();

  constructor(host: ServerHost) {
    this.#host = host;
  }

  /** Throws `SynodError` `not_ready` until the first server has recovered. */
  get node(): ReplicaNode<Command, Result> {
    if (!this.#node) throw nothingDone('not_ready', `${this.#options?.log.self} is starting`);
    return this.#node;
  }

  /** Whether it has asked for its own removal, after which it must not join again. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether the program has begun to stop it. */
  get isStopRequested(): boolean {
    return this.#node?.phase === 'stopping' || this.#node?.phase === 'stopped';
  }

  /** The machine for the loop of the next server. That loop must pass what it releases to {@link ReplicaDriver.released}. */
  define(options: ReplicaNodeOptions<Command>): MachineDefinition<MultiProtocol> {
    const previous = this.#node;
    const machine = previous ? { ...options.machine, after: previous.included } : options.machine;
    this.#options = { ...options, machine };
    return defineNode(this.#options, {
      onRecovered: (node) => this.#recovered(node),
      onFatal: (error) => this.#host.fail(error),
      rejoinsAfter: (error) => this.#rejoinsAfter(error),
      onChange: (events, status) => this.onChange?.(events, status),
    });
  }

  readonly released = (output: Output<MultiProtocol>, input: Input<MultiProtocol>): void => {
    this.node.released(output, input);
  };

  /** The loop takes commands now. */
  serverStarted(): void {
    const { node } = this;
    // It may have failed or been stopped while its server was starting.
    if (node.phase !== 'recovered') return;
    node.replay(() => {
      this.#host.onReplayed?.();
      node.clock.soon(() => node.goLive());
    });
  }

  /** Refuses new calls, and rules out a rejoin. */
  beginStop(): void {
    this.#node?.beginStop();
  }

  /**
   * Gives the open calls some time, while an instance hands over its vote. Only then does it hand over the leadership, because the
   * change of voters needs a leader. Last, it saves the results. The host may stop its loop after `done`.
   */
  finishWork(callsMs: number, done: () => void): void {
    const { node } = this;
    let stepsLeft = 2;
    const stepDone = (): void => {
      stepsLeft--;
      if (stepsLeft === 0)
        this.#waitAtMost(
          handOverMs,
          (end) => node.retire(end),
          () => this.#saveResults(done),
        );
    };
    this.#waitAtMost(callsMs, (end) => node.whenIdle(end), stepDone);
    this.#resign(resignMs, undefined, stepDone);
  }

  /** Hands over the vote, and removes this server from the cluster. If that fails, it stays a member like before. */
  leave(options: CallOptions, settle: Settle<void>): void {
    const { node } = this;
    const { timeoutMs = Infinity, signal } = options;
    const startedAt = node.clock.now();
    const resolve = (): void => settle.resolve();
    const failed = (error: unknown): void => {
      // Somebody else may have removed it first.
      if (node.isRemoved) return resolve();
      // A stop has resigned too, and that must stand.
      if (!node.isStopping) {
        this.#isLeaving = false;
        node.stay();
      }
      settle.reject(error);
    };
    this.#isLeaving = true;
    // Half of the caller's time is kept for the removal, which does not need a successor.
    this.#resign(Math.min(resignMs, timeoutMs / 2), signal, () => {
      try {
        const remaining = afterSpending(options, node.clock.now() - startedAt);
        node.change({ type: 'remove', id: node.id }, remaining, { resolve, reject: failed });
      } catch (error) {
        failed(error);
      }
    });
  }

  /** The loop no longer runs. A host that has more to close calls this first, so that no call waits for that. */
  loopEnded(cause?: Error): void {
    const node = this.#node;
    if (!node || node.hasEnded) return;
    const isStateWhole = node.included !== undefined;
    if (isStateWhole && this.#rejoinsAfter(cause)) node.awaitRejoin(cause);
    else node.end(cause);
    for (const end of this.#waits) end();
  }

  /** The server has ended, or has failed to start. `cause` is undefined after a stop. */
  serverEnded(cause?: Error): void {
    this.loopEnded(cause);
    if (this.#rejoinsAfter(cause)) return this.#host.rejoin?.();
    // The node of a removed server may still be keeping calls for this one.
    this.#node?.end(cause);
    this.#host.onEnded?.(this.#errorFor(cause));
  }

  /** Whether a server ends only because of a removal that it has asked for, or after which it joins again. */
  isRoutineEnd(cause: Error): boolean {
    return this.#rejoinsAfter(cause) || this.#errorFor(cause) === undefined;
  }

  #recovered(node: ReplicaNode<Command, Result>): void {
    const previous = this.#node;
    this.#node = node;
    if (!previous) return;
    // A stop may have come while this server was opening its disk.
    if (previous.phase === 'rejoining') node.takeOver(previous);
    else node.beginStop();
  }

  #rejoinsAfter(cause: Error | undefined): boolean {
    if (!isRemoval(cause) || !this.#options?.log.instance || this.#isLeaving) return false;
    // A disk that has stored its removal fails its recovery, and then there is no node.
    const node = this.#node;
    if (!node) return true;
    // The evidence against a state stays on the old disk, so a state in doubt would pass for a sound one on the next.
    return !node.isStopping && !node.mismatch && !node.isStateInDoubt;
  }

  /** What the program is told about the end of the last server. */
  #errorFor(cause: Error | undefined): Error | undefined {
    if (!cause || !isRemoval(cause)) return cause;
    // A removal is no failure for a server that has asked for it, or for an instance that stops anyway.
    if (this.#isLeaving) return undefined;
    if (!this.#options?.log.instance) return cause;
    if (this.isStopRequested) return undefined;
    if (!this.node.isStateInDoubt) return cause;
    return new SynodError('removed', `${cause.message}. ${doubtAtRejoin(this.node.id)}`, { cause });
  }

  #resign(limitMs: number, signal: AbortSignal | undefined, done: () => void): void {
    const { node } = this;
    const message = `${node.id} waits up to ${Math.round(limitMs / 1000)} s for another instance to take its vote`;
    this.#waitAtMost(limitMs, (end) => node.resign(end), this.#warnUntil(done, message), signal);
  }

  #saveResults(done: () => void): void {
    const { node } = this;
    const message = `${node.id} waits up to ${saveResultsMs / 1000} s for a snapshot, which keeps results for retries`;
    this.#waitAtMost(saveResultsMs, (end) => node.saveResults(end), this.#warnUntil(done, message));
  }

  /** Logs the message unless the returned function is called soon. That calls `done`. */
  #warnUntil(done: () => void, message: string): () => void {
    const { clock, report } = this.node;
    const cancelWarning = clock.at(clock.now() + quietWaitMs, () => report('warn', 'stop-waiting', message));
    return () => {
      cancelWarning();
      done();
    };
  }

  /** Calls `done` once: when what `begin` has begun is done, the time is up, the signal fires, or the loop has ended. */
  #waitAtMost(ms: number, begin: (end: () => void) => void, done: () => void, signal?: AbortSignal): void {
    const { clock, hasEnded } = this.node;
    if (hasEnded || signal?.aborted) return done();
    const end = (): void => {
      if (!this.#waits.delete(end)) return;
      cancelLimit();
      stopListening?.();
      done();
    };
    const cancelLimit = clock.at(clock.now() + ms, end);
    const stopListening = signal && addAbortListener(signal, end);
    this.#waits.add(end);
    begin(end);
  }
}
