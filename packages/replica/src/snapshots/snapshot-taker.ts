// Decides when a snapshot is taken, and by which version's function. `SnapshotWriter` takes it.
//
// By default a snapshot is due when the log has grown by the size of the last one, and by at least
// `defaultLeastLogBytes`. That keeps the cost of snapshots in proportion to that of writing the log, and the size of
// the log in proportion to that of the state. The log grows further while a snapshot is put off or fails.
import { Alarm, invariant, SynodError } from '@synod/kernel';
import type { Head } from '@synod/paxos/multi';
import type { Comparer } from '../comparison/comparer.js';
import { tagOf, type VersionTag } from '../encoding/version-tag.js';
import type { Host } from '../ports/library-host.js';
import type { Ports } from '../ports/ports.js';
import type { StateMachine, Outcome } from '../ports/state-machine.js';
import type { Versions } from '../versions/versions.js';
import { SnapshotTurns } from './snapshot-turns.js';
import { SnapshotWriter, type SnapshotFunction } from './snapshot-writer.js';

const defaultLeastLogBytes = 4 << 20;
/**
 * Limits the wait for a turn to take a snapshot, so that a peer whose snapshot hangs cannot fill this disk. Once the
 * log has grown by `logs` times the amount that makes a snapshot due, this server overtakes one peer in the queue
 * (`SnapshotTurns`) for each `ms` that it has waited.
 */
const turnWaitLimit = { ms: 60_000, logs: 4 };
/** A warning is logged if a snapshot takes longer than this. */
const slowMs = 60_000;
/**
 * While servers' states differ and no majority has decided which is right, automatic snapshots are put off until the
 * log has grown by this much. A peer that was down can then catch up from the log and keep its own state, which may be
 * the only right one. Otherwise it would have to replace that state with a snapshot.
 */
const disputedLogBytes = 256 << 20;

type Machine = Pick<StateMachine<never>, 'snapshot' | 'snapshotEvery' | 'chunkBytes' | 'leastLogBytes'> & {
  readonly earlierVersions?: readonly Pick<StateMachine<never>, 'version' | 'snapshot'>[] | undefined;
};

/** The part of `LibraryState` that the `SnapshotTaker` uses. */
interface Library extends Pick<Host, 'announce'> {
  readonly versions: Versions;
  readonly comparer: Pick<Comparer, 'whyDiverged' | 'hasOpenDifference'>;
}

interface Owner {
  /** The library's part of a snapshot of the present state. */
  prelude(version: VersionTag): Uint8Array;
  /** Called once the snapshot has captured the state, so that blocks may be applied again. */
  onRead(): void;
  /** Called when a snapshot may have become due, so that the owner asks `isDue` again. */
  onChange(): void;
}

/** A caller of `takeSnapshot`, and the height that its snapshot must include. */
interface Request {
  readonly height: number;
  readonly done: (outcome: Outcome) => void;
}

/** Takes one snapshot at a time, and measures how much the log has grown since the last one. */
export class SnapshotTaker {
  readonly turns: SnapshotTurns;
  readonly #ports: Ports;
  readonly #machine: Machine;
  readonly #versions: Versions;
  readonly #comparer: Library['comparer'];
  readonly #owner: Owner;
  /** The height of the block that was accepted but not committed at the start, or 0. */
  readonly #acceptedAtStart: number;
  readonly #slowAlarm: Alarm;
  #writer: SnapshotWriter | undefined;
  #requests: Request[] = [];
  /** The index at which a snapshot was last begun or restored, and how many bytes of blocks have followed. */
  #index = 0;
  #logBytes = 0;

  constructor(ports: Ports, machine: Machine, library: Library, owner: Owner) {
    this.#ports = ports;
    this.#machine = machine;
    this.#versions = library.versions;
    this.#comparer = library.comparer;
    this.#owner = owner;
    this.turns = new SnapshotTurns(ports, library, () => owner.onChange());
    this.#slowAlarm = new Alarm(ports.clock, () => this.#reportSlow());
    this.#acceptedAtStart = ports.context.log.accepted?.block.height ?? 0;
  }

  /**
   * Whether `addBytes` must be called for every block since the last snapshot, even for those that the application's
   * state already includes according to the option `after`.
   */
  get countsLog(): boolean {
    return this.#machine.snapshot !== undefined;
  }

  addBytes(bytes: number): void {
    this.#logBytes += bytes;
  }

  /** Resets the measure of the log's growth to this head, at which a snapshot was begun or restored. */
  countFrom({ index }: Head): void {
    this.#index = index;
    this.#logBytes = 0;
  }

  request(height: number, done: Request['done']): void {
    this.#requests.push({ height, done });
  }

  /**
   * Whether a snapshot should begin now. As side effects, this joins or leaves the voters' queue for snapshots, and
   * answers the requests that the stored snapshot satisfies or that cannot be met.
   */
  isDue(head: Head): boolean {
    // A wrong state must not be stored, where a peer could copy it.
    if (this.#comparer.whyDiverged !== undefined) {
      this.turns.leave();
      return false;
    }
    if (this.#writer) return false;
    if (this.#requests.length > 0) this.#answerRequests();
    if (this.#requests.length > 0) return true;
    const keepsLog = this.#comparer.hasOpenDifference && this.#logBytes < disputedLogBytes;
    const isPossible = this.#snapshotFunction !== undefined && head.height >= this.#mayIncludeUpTo && !keepsLog;
    const { snapshotEvery, leastLogBytes = defaultLeastLogBytes } = this.#machine;
    if (snapshotEvery !== undefined) return isPossible && head.index - this.#index >= snapshotEvery;
    const logs = this.#logBytes / Math.max(leastLogBytes, this.#ports.context.snapshots.current?.bytes ?? 0);
    if (!isPossible || logs < 1) {
      this.turns.leave();
      return false;
    }
    return this.turns.ask(head, logs >= turnWaitLimit.logs ? turnWaitLimit.ms : Infinity);
  }

  /** Begins a snapshot of the state at `head`. No block may be applied until the owner's `onRead` is called. */
  take(head: Head): void {
    invariant(!this.#writer, 'one snapshot is taken at a time');
    invariant(head.index >= this.#index, 'a snapshot includes the one before it');
    this.countFrom(head);
    this.#slowAlarm.set(this.#ports.clock.now() + slowMs);
    this.#writer = new SnapshotWriter(this.#ports, {
      snapshot: this.#snapshotFunction!,
      head,
      prelude: this.#owner.prelude(this.#versions.common),
      chunkBytes: this.#machine.chunkBytes ?? 512 << 10,
      onRead: () => this.#owner.onRead(),
      onEnd: (failure) => {
        this.#writer = undefined;
        this.#slowAlarm.set(undefined);
        this.#answer(this.#storedHeight, { threw: false, value: undefined });
        if (failure) this.#answer(head.height, { threw: true, value: failure.error });
        this.turns.leave();
        this.#owner.onChange();
      },
    });
    this.#writer.start();
  }

  cancel(): void {
    this.#slowAlarm.set(undefined);
    this.#writer?.cancel();
  }

  end(): void {
    this.turns.end();
    this.cancel();
  }

  #reportSlow(): void {
    const problem = `a snapshot has not ended after ${slowMs / 1000} s, and the log grows until it does`;
    this.#ports.report('warn', 'snapshot-slow', `${problem}. Check the load on this process and on its disk`);
  }

  /**
   * The `snapshot` function to use. While an earlier version is active, it is that version's function, because older
   * servers must be able to restore every snapshot, and so must this server after a rollback.
   */
  get #snapshotFunction(): SnapshotFunction | undefined {
    if (!this.#versions.isWaiting) return this.#machine.snapshot;
    const { inForce } = this.#versions.history;
    return this.#machine.earlierVersions?.find(({ version }) => tagOf(version) === inForce)?.snapshot;
  }

  /**
   * The height up to which a state that the application keeps on disk may include blocks that this log has not reached.
   * No automatic snapshot is taken below it, because it could contain more than it claims.
   *
   * - A block is applied before its commit is written, so the state may include the block that was accepted at the start.
   * - A new disk may have been given the state of an older one, which includes blocks before the new disk's admission.
   */
  get #mayIncludeUpTo(): number {
    const admittedAt = this.#ports.context.identity.since ?? Infinity;
    return Math.max(this.#acceptedAtStart, admittedAt);
  }

  get #storedHeight(): number {
    return this.#ports.context.snapshots.current?.head.height ?? 0;
  }

  #answerRequests(): void {
    if (this.#snapshotFunction) return this.#answer(this.#storedHeight, { threw: false, value: undefined });
    const problem = this.#versions.isWaiting
      ? `earlierVersions: the active version has no \`snapshot\`, and ${this.#versions.problem}`
      : 'snapshot: is missing, so this server takes no snapshots';
    this.#answer(Infinity, { threw: true, value: new SynodError('config', problem) });
  }

  /** Answers the requests up to a height. */
  #answer(height: number, outcome: Outcome): void {
    const due = this.#requests.filter((request) => request.height <= height);
    this.#requests = this.#requests.filter((request) => request.height > height);
    for (const { done } of due) done(outcome);
  }
}
