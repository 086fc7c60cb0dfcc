// Keeps the application's state in step with the log. This file decides what happens to the state next, and four parts do it:
//
// - `ApplicationState` applies a block.
// - `Answers` gives the outcomes to the callers.
// - `Restorer` replaces the state with a snapshot.
// - `SnapshotTaker` says when a snapshot is due, and takes it.
//
// Only one of them may use the state at a time. Everything here is synchronous or uses callbacks, so that the simulator can run it.
import { invariant, type SynodError } from '@synod/kernel';
import { checkTransition } from '@synod/kernel/internal/transitions';
import type { Batch, Block, Head, Manifest } from '@synod/paxos/multi';
import type { Call } from '../calls/calls.js';
import type { Progress, Submission } from '../calls/submissions.js';
import type { Ports } from '../ports/ports.js';
import type { Outcome, StateMachine } from '../ports/state-machine.js';
import { SnapshotTaker } from '../snapshots/snapshot-taker.js';
import { Answers } from './answers.js';
import { ApplicationState, type UnpackedBatch } from './application-state.js';
import type { LibraryState } from './library-state.js';
import type { Provenance } from './provenance.js';
import { Restorer } from './restorer.js';

/** The bytes that are counted for a block in addition to its commands. */
const blockOverhead = 128;
/** After applying this many bytes of blocks in a row, the applier yields to the event loop. */
const sliceBytes = 256 << 10;

/**
 * The applier's present activity on the application's state.
 *
 * - `notStarted`: nothing, until the server runs.
 * - `applying`: blocks are applied as they come.
 * - `yielding`: the event loop has a turn, after a slice of blocks or after a restore.
 * - `restoring`: the application is replacing its state, which is not whole meanwhile.
 * - `snapshotting`: the application's `snapshot` is reading the state, which must not change meanwhile.
 * - `ended`: nothing more happens to the state.
 * - `broken`: the same, after a failure or in the middle of a restore. The state may hold a part of a block or of a
 *   snapshot, so it matches no height of the log, and `included` is undefined.
 */
type Activity = 'notStarted' | 'applying' | 'yielding' | 'restoring' | 'snapshotting' | 'ended' | 'broken';

/** The activities that may follow each one. */
const successors: Readonly<Record<Activity, readonly Activity[]>> = {
  notStarted: ['applying', 'ended'],
  applying: ['yielding', 'restoring', 'snapshotting', 'ended', 'broken'],
  yielding: ['applying', 'ended', 'broken'],
  restoring: ['yielding', 'broken'],
  snapshotting: ['applying', 'ended', 'broken'],
  ended: [],
  broken: [],
};

export interface ApplierParts<Command> {
  readonly provenance: Provenance<Command>;
  readonly library: LibraryState;
  /** The calls that wait for a batch, if this process sent it. */
  readonly submissionsOf: (batch: Batch, height: number) => readonly Submission[] | undefined;
  readonly settle: (call: Call, outcome: Outcome) => void;
  /** Called when applying or restoring has failed, so that the state cannot follow the log and the server must end. */
  fail(error: Error): void;
  /** Called if the application's saved state belongs to another log. Every call must then fail with this error. */
  refuse(error: SynodError): void;
}

/**
 * Feeds committed blocks to the application's state. While the server starts, it applies the blocks up to
 * `#storedAtStart`. Once the server is live, it applies those up to `#head`, which is never lower.
 */
export class Applier<Command> implements Progress {
  readonly #ports: Ports;
  readonly #parts: ApplierParts<Command>;
  readonly #answers: Answers;
  readonly #state: ApplicationState<Command>;
  readonly #snapshots: SnapshotTaker;
  readonly #restorer: Restorer<Command>;
  /** The blocks up to this height were on disk when the server started. Applying them is the replay. */
  readonly #storedAtStart: number;
  /**
   * Whether this server assumes that no peer had more blocks than it had at its start. That holds on the first start of
   * a cluster with at most three initial members, because none of them is admitted without all the others. Four or more
   * can begin to commit while one is absent.
   */
  readonly #hasWholeLog: boolean;
  /**
   * The last committed block that may be applied. The protocol's loop passes a head on only when the writes
   * of its step are done, so the log's own head may be further ahead.
   */
  #head: Head;
  /**
   * Set by `saveResults`, while the server stops. `#head` then stays fixed, and later blocks are left for the next
   * start.
   */
  #isHeadFinal = false;
  #activity: Activity = 'notStarted';

  constructor(ports: Ports, machine: StateMachine<Command>, parts: ApplierParts<Command>) {
    const { log, identity } = ports.context;
    const { provenance, library } = parts;
    this.#ports = ports;
    this.#parts = parts;
    this.#head = log.head;
    this.#storedAtStart = log.head.height;
    this.#hasWholeLog = identity.isNew && log.head.config.members.length < 4;
    this.#answers = new Answers(ports, { settle: parts.settle, onGiven: () => this.#runSoon() });
    this.#state = new ApplicationState(ports, machine, {
      provenance,
      library,
      answers: this.#answers,
      submissionsOf: parts.submissionsOf,
      onApplied: (batches, height) => this.#hearSnapshotNotices(batches, height),
    });
    this.#snapshots = new SnapshotTaker(ports, machine, library, {
      prelude: (version) => this.#state.results.save(version, library.saved),
      onRead: () => this.#resumeSoon(),
      onChange: () => this.#run(),
    });
    this.#restorer = new Restorer(ports, {
      state: this.#state,
      provenance,
      library,
      onRestored: (snapshot) => this.#restored(snapshot),
      onFailed: (error) => this.#fail(error),
    });
  }

  /** The height of the last block that was applied, or skipped because the state already included it. */
  get height(): number {
    return this.#state.height;
  }

  /** The index of the last command up to the block at `height`. */
  get index(): number {
    return this.#state.index;
  }

  /**
   * The height of the last block that the state includes, counting those that the option `after` declares. Undefined
   * during a restore or after a failure, when the state may be partial.
   */
  get included(): number | undefined {
    return this.#isStateWhole ? Math.max(this.height, this.#state.after) : undefined;
  }

  get isRestoring(): boolean {
    return this.#activity === 'restoring';
  }

  /** Whether the applier is live, and the state is exactly that after the block `#head`. */
  get isAtHead(): boolean {
    if (!this.#parts.library.isLive || !this.#isStateWhole) return false;
    return this.height === this.#head.height && this.height >= this.#state.after;
  }

  /** Restores the snapshot, and applies the blocks that were on disk. */
  replay(done: () => void): void {
    const { current } = this.#ports.context.snapshots;
    this.#enter('applying');
    this.#answers.addWaiter(this.#storedAtStart, done);
    this.#run(current);
  }

  /**
   * Begins to apply newly committed blocks. This is called only after the program has received its replica, so that no
   * new command is applied while the program is still setting itself up.
   */
  goLive(): void {
    if (this.#hasEnded) return;
    this.#parts.library.goLive();
    if (this.#hasWholeLog) {
      this.checkHeight(this.#storedAtStart);
    } else if (this.#state.after > this.#storedAtStart) {
      // The saved state claims more blocks than this disk has, so ask the cluster for its height at once. A state from
      // another log can be recognised only while this log is still shorter than `after`.
      this.#ports.invoke({ type: 'sync' }, (result) => {
        if (result.type === 'done') this.checkHeight(result.height);
      });
    }
    this.#run();
  }

  /**
   * Takes the new head of the committed log, and applies the blocks up to it as soon as that is possible. Does nothing
   * once `saveResults` has fixed the head.
   */
  advance(head: Head): void {
    invariant(head.height >= this.#head.height, 'the head never falls');
    if (this.#isHeadFinal) return;
    this.#head = head;
    this.#run();
  }

  end(): void {
    this.#endAs(this.isRestoring ? 'broken' : 'ended');
  }

  when(height: number, done: () => void): void {
    if (height <= this.#answers.answeredUpTo && this.#isStateWhole) done();
    else this.#answers.addWaiter(height, done);
  }

  rememberedOutcome(id: string | undefined): Outcome {
    return this.#state.results.get(id);
  }

  checkHeight(height: number): void {
    const { provenance, library } = this.#parts;
    if (!provenance.refutes(height)) return library.learnHeight(height);
    // The state belongs to another log. Stop applying, but keep the server running so that it can report the problem.
    this.end();
    this.#parts.refuse(provenance.mismatch!);
  }

  takeSnapshot(done: (outcome: Outcome) => void): void {
    // Defer the request, because it may come from within `apply`. The snapshot must then include the block that is
    // still being applied.
    this.#ports.clock.soon(() => {
      this.#snapshots.request(this.included ?? this.#head.height, done);
      this.#run();
    });
  }

  /**
   * Takes a last snapshot while the server stops, if there are results of commands with an id that no snapshot holds. A
   * next start with `after` skips those commands, so it could not compute the results again for a retry. No later block
   * is applied, because its results would be lost in the same way.
   */
  saveResults(done: () => void): void {
    const { isLive, comparer } = this.#parts.library;
    // Take no snapshot if this server refuses to serve its diverged state, or if the servers' states differ and no
    // majority has decided which is right. A peer could copy a wrong state from the snapshot.
    const isDisputed = comparer.whyDiverged !== undefined || comparer.hasOpenDifference;
    if (!isLive || !this.#isStateWhole || isDisputed) return done();
    this.#isHeadFinal = true;
    this.when(this.#head.height, () => {
      const savedUpTo = this.#ports.context.snapshots.current?.head.height ?? 0;
      if (this.#state.lastResultAt > savedUpTo) this.takeSnapshot(() => done());
      else done();
    });
  }

  get #isStateWhole(): boolean {
    return this.#activity !== 'restoring' && this.#activity !== 'broken';
  }

  get #isApplying(): boolean {
    return this.#activity === 'applying';
  }

  get #hasEnded(): boolean {
    return this.#activity === 'ended' || this.#activity === 'broken';
  }

  #enter(next: Activity): void {
    const activity = this.#activity;
    checkTransition('an applier', successors, activity, next);
    this.#activity = next;
  }

  /**
   * Restores or applies what is pending, wakes the waiters, and begins a snapshot if one is due. Each of these steps
   * may change the activity, so the next one checks it again. This method is never re-entered, because the protocol's
   * loop handles and answers a command only in a later task.
   */
  #run(firstSnapshot?: Manifest): void {
    if (!this.#isApplying) return;
    try {
      if (firstSnapshot) this.#restore(firstSnapshot);
      else this.#applyBlocks();
      if (this.#isStateWhole) this.#answers.wakeWaiters();
      if (this.#isApplying) this.#snapshotIfDue();
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #runSoon(): void {
    this.#ports.clock.soon(() => this.#run());
  }

  #resumeSoon(): void {
    this.#ports.clock.soon(() => {
      if (this.#hasEnded) return;
      this.#enter('applying');
      this.#run();
    });
  }

  #endAs(activity: 'ended' | 'broken'): void {
    if (this.#hasEnded) return;
    this.#enter(activity);
    this.#restorer.end();
    this.#snapshots.end();
    this.#parts.library.end();
  }

  #fail(error: Error): void {
    this.#endAs('broken');
    this.#parts.fail(error);
  }

  #applyBlocks(): void {
    const { log, snapshots } = this.#ports.context;
    const last = this.#parts.library.isLive ? this.#head.height : this.#storedAtStart;
    let bytes = 0;
    while (this.#isApplying && this.height < last) {
      const isNextBlockDeleted = this.height + 1 < snapshots.first;
      if (isNextBlockDeleted) return this.#restore(snapshots.current!);
      if (bytes >= sliceBytes) {
        this.#enter('yielding');
        return this.#resumeSoon();
      }
      const block = log.block(this.#nextHeight(last));
      this.#state.apply(block, block.height <= this.#storedAtStart);
      const size = sizeOf(block);
      bytes += size;
      this.#snapshots.addBytes(size);
    }
  }

  /**
   * The height of the next block to read. After a start with the option `after`, this may skip blocks that the state
   * already includes (see `ApplicationState.knownUpTo`).
   */
  #nextHeight(last: number): number {
    const next = this.height + 1;
    // If the log has commands with ids, every block must be read to rebuild the set of known ids.
    if (this.#head.hasIds) return next;
    // A server that takes snapshots must read every block too, to learn how much the log has grown since the last
    // snapshot, which is stored nowhere. Snapshots keep that part of the log short, so the cost is bounded.
    if (this.#snapshots.countsLog) return next;
    return Math.max(next, Math.min(this.#state.knownUpTo, last));
  }

  #hearSnapshotNotices(batches: readonly UnpackedBatch<Command>[], height: number): void {
    // Ignore replayed notices. They describe the servers' queue for snapshots before this start, which is out of date.
    if (height <= this.#storedAtStart) return;
    for (const { batch, notice } of batches) {
      if (notice?.type === 'snapshot') this.#snapshots.turns.hear(batch.origin, notice, height);
    }
  }

  #snapshotIfDue(): void {
    if (!this.isAtHead || !this.#snapshots.isDue(this.#head)) return;
    this.#enter('snapshotting');
    this.#snapshots.take(this.#head);
  }

  #restore(snapshot: Manifest): void {
    // A snapshot that is still being written is older than this one, and may be reading from the old state.
    this.#snapshots.cancel();
    const begin = this.#restorer.prepare(snapshot);
    this.#enter('restoring');
    begin();
  }

  #restored({ head }: Manifest): void {
    this.#snapshots.countFrom(head);
    // `Restorer` may just have called the application's logger, from which a test can crash this server.
    if (this.#hasEnded) return;
    this.#enter('yielding');
    this.#resumeSoon();
  }
}

function sizeOf({ batches }: Block): number {
  return batches.reduce((sum, { data }) => sum + data.length, blockOverhead);
}
