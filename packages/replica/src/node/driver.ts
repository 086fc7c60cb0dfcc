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
// A failure: the host calls `serverEnded` with the cause. If that is the removal of an *instance* (a server with the
// option `discover`) from its cluster, the driver normally asks the host to `rejoin` (`#rejoinsAfter` has the
// exceptions), and the start begins again on an empty disk. The application's state stays in memory, so the next node
// skips the blocks that it includes. The program keeps its replica, and the calls that had not been sent go on.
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
/** A warning is logged if handing over the vote, or saving the results, takes longer than this. */
const quietWaitMs = 5_000;
/** How long a stop waits for another server to take the leadership. */
const handOverMs = 500;

/** The callbacks of the host, which owns the disk, the network and the loop of each server that the driver runs. */
export interface ServerHost {
  /** The state cannot follow the log any further. The host must end the server at once, with this cause. */
  fail(error: Error): void;
  /** The instance was removed. The host must replace its store with an empty one, and start another server. */
  rejoin?(): void;
  /** Called when a server has replayed the log on its disk. */
  onReplayed?(): void;
  /** Called when the replica has ended permanently. `error` is undefined after an orderly stop or leave. */
  onEnded?(error: Error | undefined): void;
}

/** Takes the nodes of one replica through their phases (see `phase.ts`), one node after another. */
export class ReplicaDriver<Command, Result> {
  /** Receives the status events of the current node, and of any node that replaces it after a rejoin. */
  onChange: StatusOwner['onChange'] | undefined;
  readonly #host: ServerHost;
  /** The options of the latest server. */
  #options: ReplicaNodeOptions<Command> | undefined;
  /** The latest node. It is kept after it has ended, so that the program can still call methods such as `status`. */
  #node: ReplicaNode<Command, Result> | undefined;
  /**
   * Whether this server is leaving, or has left, through `leave`. This is a flag and not a `Phase`, because the node
   * keeps serving meanwhile, and because the flag is still needed once the node is stopping or has ended.
   */
  #isLeaving = false;
  /** For each running `#waitAtMost`, the function that ends the wait. All are called when the loop ends. */
  readonly #waits = new Set<() => void>();

  constructor(host: ServerHost) {
    this.#host = host;
  }

  /** The latest node. Throws `SynodError` `not_ready` until the first server has recovered. */
  get node(): ReplicaNode<Command, Result> {
    if (!this.#node) throw nothingDone('not_ready', `${this.#options?.log.self} is starting`);
    return this.#node;
  }

  /** Whether this server is leaving, or has left, through `leave`. Such a server must not join again. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether an orderly stop of this replica has begun. */
  get isStopRequested(): boolean {
    return this.#node?.phase === 'stopping' || this.#node?.phase === 'stopped';
  }

  /**
   * Defines the protocol's state machine for the next server. The loop that runs it must pass the output of each step
   * to {@link ReplicaDriver.released}.
   */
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

  /** Begins the replay, after which the node goes live. The host calls this once its loop accepts commands. */
  serverStarted(): void {
    const { node } = this;
    // The node may have failed or been stopped while its server was starting.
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
   * Performs an orderly stop, after which `done` tells the host that it may stop its loop:
   *
   * 1. Open calls get up to `callsMs` to finish, while an instance hands over its vote.
   * 2. The leadership is handed over. This comes second, because the change of voters needs a leader.
   * 3. The results of commands are saved in a snapshot, if the next start needs that.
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

  /**
   * Removes this server from the cluster. An instance first tries to hand over its vote. A failure does not stop the
   * server.
   */
  leave(options: CallOptions, settle: Settle<void>): void {
    const { node } = this;
    const { timeoutMs = Infinity, signal } = options;
    const startedAt = node.clock.now();
    const resolve = (): void => settle.resolve();
    const failed = (error: unknown): void => {
      // If another call has removed this server first, the goal is reached despite the error.
      if (node.isRemoved) return resolve();
      // Revoke the offer to give up the vote, unless the server is stopping: a stop makes the same offer.
      if (!node.isStopping) {
        this.#isLeaving = false;
        node.stay();
      }
      settle.reject(error);
    };
    this.#isLeaving = true;
    // Spend at most half of the caller's time on handing over the vote. The rest is for the removal, which is requested
    // even if no server has taken the vote.
    this.#resign(Math.min(resignMs, timeoutMs / 2), signal, () => {
      try {
        const remaining = afterSpending(options, node.clock.now() - startedAt);
        node.change({ type: 'remove', id: node.id }, remaining, { resolve, reject: failed });
      } catch (error) {
        failed(error);
      }
    });
  }

  /**
   * Tells the node that its loop has stopped, which ends its open calls or keeps them for a rejoin. A host may call
   * this before it closes its other resources, so that callers need not wait for that.
   */
  loopEnded(cause?: Error): void {
    const node = this.#node;
    if (!node || node.hasEnded) return;
    const isStateWhole = node.included !== undefined;
    if (isStateWhole && this.#rejoinsAfter(cause)) node.awaitRejoin(cause);
    else node.end(cause);
    for (const end of this.#waits) end();
  }

  /**
   * Called when the server has ended or failed to start. Rejoins or ends the replica. `cause` is undefined after a
   * stop.
   */
  serverEnded(cause?: Error): void {
    this.loopEnded(cause);
    if (this.#rejoinsAfter(cause)) return this.#host.rejoin?.();
    // If a rejoin has failed or was stopped, the removed server's node still holds calls for its successor. End them.
    this.#node?.end(cause);
    this.#host.onEnded?.(this.#errorFor(cause));
  }

  /** Whether a server ends only because of a harmless removal, such as one by `leave`, or one before a rejoin. */
  isRoutineEnd(cause: Error): boolean {
    return this.#rejoinsAfter(cause) || this.#errorFor(cause) === undefined;
  }

  #recovered(node: ReplicaNode<Command, Result>): void {
    const previous = this.#node;
    this.#node = node;
    if (!previous) return;
    // The new node takes over the calls of the removed one, unless the program has stopped the replica while the new
    // server was opening its disk. The new node then stops too.
    if (previous.phase === 'rejoining') node.takeOver(previous);
    else node.beginStop();
  }

  #rejoinsAfter(cause: Error | undefined): boolean {
    if (!isRemoval(cause) || !this.#options?.log.instance || this.#isLeaving) return false;
    // There is no node if the disk had recorded its removal before this start, because the recovery then fails.
    const node = this.#node;
    if (!node) return true;
    // Do not rejoin with a state that may be wrong. The evidence against it would stay behind on the old disk, so the
    // state would look healthy on the new one.
    return !node.isStopping && !node.mismatch && !node.isStateInDoubt;
  }

  /** The error with which `replica.ended` resolves, or undefined if the end is not a failure. */
  #errorFor(cause: Error | undefined): Error | undefined {
    if (!cause || !isRemoval(cause)) return cause;
    // A removal is no failure for a server that has called `leave`, or for an instance that stops anyway.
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

  /**
   * Returns a wrapper of `done`. If the wrapper is not called within `quietWaitMs`, `message` is logged as a warning.
   */
  #warnUntil(done: () => void, message: string): () => void {
    const { clock, report } = this.node;
    const cancelWarning = clock.at(clock.now() + quietWaitMs, () => report('warn', 'stop-waiting', message));
    return () => {
      cancelWarning();
      done();
    };
  }

  /**
   * Runs `begin`, and calls `done` exactly once: when `begin` calls back, `ms` have passed, the signal aborts or the
   * loop ends, whichever comes first.
   */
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
