// Decides when a snapshot is taken, and by which version's function. `SnapshotWriter` takes it.
//
// By default a snapshot is due when the log has grown by the size of the last one. Taking snapshots then costs no more than
// writing the log, and the log is never much larger than the state.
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
/** A peer whose snapshot hangs must not fill this disk. After so long, and so many times the usual log, it is passed. */
const patience = { ms: 60_000, logs: 4 };
/** A snapshot that takes longer is reported. */
const slowMs = 60_000;
/**
 * While states differ, the log is kept up to this size. A peer that was down can then go on with its own state, which may be
 * the only right one, where it would otherwise have to take a snapshot.
 */
const disputedLogBytes = 256 << 20;

type Machine = Pick<StateMachine<never>, 'snapshot' | 'snapshotEvery' | 'chunkBytes' | 'leastLogBytes'> & {
  readonly earlierVersions?: readonly Pick<StateMachine<never>, 'version' | 'snapshot'>[] | undefined;
};

/** What it needs of the library's state. */
interface Library extends Pick<Host, 'announce'> {
  readonly versions: Versions;
  readonly comparer: Pick<Comparer, 'whyDiverged' | 'hasOpenDifference'>;
}

interface Owner {
  /** The library's part of a snapshot of the present state. */
  prelude(version: VersionTag): Uint8Array;
  /** The state may change again. */
  onRead(): void;
  /** A snapshot may be due. */
  onChange(): void;
}

/** A caller of `takeSnapshot`, and the height that its snapshot must include. */
interface Request {
  readonly height: number;
  readonly done: (outcome: Outcome) => void;
}

/** Takes one snapshot at a time. It counts the log from the last one, which is never ahead of the state. */
export class SnapshotTaker {
  readonly turns: SnapshotTurns;
  readonly #ports: Ports;
  readonly #machine: Machine;
  readonly #versions: Versions;
  readonly #comparer: Library['comparer'];
  readonly #owner: Owner;
  /**
   * A block is applied before its commit is written. A durable state whose `apply` skips may therefore include the block that
   * was only accepted at the start, and a snapshot before that block would hold more than it says.
   */
  readonly #mayIncludeUpTo: number;
  readonly #slowAlarm: Alarm;
  #writer: SnapshotWriter | undefined;
  #requests: Request[] = [];
  /** The index at the last snapshot, and how many bytes of blocks have followed. */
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
    this.#mayIncludeUpTo = ports.context.log.accepted?.block.height ?? 0;
  }

  /** Whether it must be told of every block since the last snapshot, also of those that the state includes at its start. */
  get countsLog(): boolean {
    return this.#machine.snapshot !== undefined;
  }

  addBytes(bytes: number): void {
    this.#logBytes += bytes;
  }

  /** The log is counted anew from this head, at which a snapshot was begun or restored. */
  countFrom({ index }: Head): void {
    this.#index = index;
    this.#logBytes = 0;
  }

  request(height: number, done: Request['done']): void {
    this.#requests.push({ height, done });
  }

  /** Also answers the requests that need no snapshot, or cannot get one. */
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
    const isPossible = this.#function !== undefined && head.height >= this.#mayIncludeUpTo && !keepsLog;
    const { snapshotEvery, leastLogBytes = defaultLeastLogBytes } = this.#machine;
    if (snapshotEvery !== undefined) return isPossible && head.index - this.#index >= snapshotEvery;
    const logs = this.#logBytes / Math.max(leastLogBytes, this.#ports.context.snapshots.current?.bytes ?? 0);
    if (!isPossible || logs < 1) {
      this.turns.leave();
      return false;
    }
    return this.turns.ask(head, logs >= patience.logs ? patience.ms : Infinity);
  }

  /** Nothing may be applied until `onRead`. */
  take(head: Head): void {
    invariant(!this.#writer, 'one snapshot is taken at a time');
    invariant(head.index >= this.#index, 'a snapshot includes the one before it');
    this.countFrom(head);
    this.#slowAlarm.set(this.#ports.clock.now() + slowMs);
    this.#writer = new SnapshotWriter(this.#ports, {
      snapshot: this.#function!,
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

  /** Until the switch, older servers must be able to restore every snapshot, and so must this one after a rollback. */
  get #function(): SnapshotFunction | undefined {
    if (!this.#versions.isWaiting) return this.#machine.snapshot;
    const { inForce } = this.#versions.history;
    return this.#machine.earlierVersions?.find(({ version }) => tagOf(version) === inForce)?.snapshot;
  }

  get #storedHeight(): number {
    return this.#ports.context.snapshots.current?.head.height ?? 0;
  }

  #answerRequests(): void {
    if (this.#function) return this.#answer(this.#storedHeight, { threw: false, value: undefined });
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
