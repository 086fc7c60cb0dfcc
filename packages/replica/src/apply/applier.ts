import { invariant, SynodError } from '@synod/kernel';
import type { Batch, Block, Head, Manifest } from '@synod/paxos/multi';
import type { Call } from '../calls/calls.js';
import { unpackBatch, type Decoded } from '../encoding/commands.js';
import type { HaltError } from '../halt-error.js';
import { LibraryState, type LibraryOwner } from './library-state.js';
import type { FullPosition } from '../options.js';
import type { Ports } from '../ports/ports.js';
import { Provenance, type Reader, type StateMachine } from './provenance.js';
import { ReplayCheck } from './replay-check.js';
import { applyCommand, Results, type Outcome } from './results.js';
import { SnapshotTaker } from '../snapshots/snapshot-taker.js';
import type { Divergence } from '../status.js';
import { StoreNote } from './store-note.js';
import type { Progress, Submission } from '../calls/submissions.js';
import { messageOf } from './thrown.js';
import type { Versions } from '../versions/versions.js';

/** The bytes that are counted for a block in addition to its commands. */
const blockOverhead = 128;
/** After so many bytes of blocks, the event loop gets a turn. */
const sliceBytes = 256 << 10;

export type { StateMachine };

export interface ApplierEvents extends Omit<LibraryOwner, 'isAtHead'> {
  /** The calls that wait for a batch, if this process sent it. */
  submissionsOf(batch: Batch, height: number): readonly Submission[] | undefined;
  settle(call: Call, outcome: Outcome): void;
  /** The state cannot follow the log any further. */
  fail(error: Error): void;
  /** The state belongs to another log. Nothing more is applied, and every call must fail with this error. */
  refuse(error: SynodError): void;
}

type UnpackedBatch<Command> = Decoded<Command> & { readonly batch: Batch };

/** A block whose commands are about to be applied. */
interface OpenBlock<Command> {
  readonly block: Block;
  readonly batches: readonly UnpackedBatch<Command>[];
  /** One for each batch. A notice may have none. */
  readonly readers: readonly (Reader<Command> | undefined)[];
  /** The number of its commands, and the places of those that repeat an id. */
  readonly count: number;
  readonly repeats: ReadonlySet<number>;
}

/** The answers of one block that cannot be given yet. */
interface Answers {
  readonly waiting: [Call, Outcome][];
  /** Whether a command of one of this server's callers has thrown. */
  hasRejection: boolean;
}

/** Keeps the state in step with the log: applies each committed block once and in order, and takes and restores snapshots. */
export class Applier<Command> implements Progress {
  /** The last block that the state includes, and its last command. */
  height = 0;
  index = 0;
  readonly #ports: Ports;
  readonly #machine: StateMachine<Command>;
  readonly #events: ApplierEvents;
  readonly #after: number;
  readonly #results = new Results();
  readonly #check: ReplayCheck;
  readonly #provenance: Provenance<Command>;
  readonly #note: StoreNote;
  readonly #library: LibraryState;
  readonly #snapshots: SnapshotTaker;
  /** The blocks up to this height were on disk at the start. */
  readonly #stored: number;
  /** This start founds the cluster, so no peer has other blocks. Not so with four founders or more: they can begin without one. */
  readonly #isFounding: boolean;
  /** The head that is durable, and may be applied. */
  #head: Head;
  /** `replaying`: only what was on disk. `live`: everything. */
  #phase: 'idle' | 'replaying' | 'live' | 'ended' = 'idle';
  /** A snapshot is being restored or read, or a slice has ended. */
  #isPaused = false;
  #isRestoring = false;
  #waiting: { readonly height: number; readonly done: () => void }[] = [];
  /** Answers that wait, block by block, until a throw among them or before them is on record. */
  readonly #held: { readonly height: number; readonly answers: [Call, Outcome][]; isDurable: boolean }[] = [];

  constructor(ports: Ports, machine: StateMachine<Command>, events: ApplierEvents) {
    const { log } = ports.context;
    this.#ports = ports;
    this.#machine = machine;
    this.#events = events;
    this.#after = machine.after ?? 0;
    this.#note = new StoreNote(ports);
    this.#provenance = new Provenance(ports, machine, this.#note);
    const isAtHead = (): boolean => this.#isAtHead && !this.#isRestoring;
    this.#library = new LibraryState(ports, machine, this.#note, { ...events, isAtHead });
    const onAccepted = (height: number): void => this.#library.acceptChange(height);
    this.#check = new ReplayCheck(ports, machine.acceptChangedOutcomes ?? false, this.#provenance.skipped, onAccepted);
    this.#snapshots = new SnapshotTaker(ports, machine, this.#library.versions, {
      prelude: (version) => this.#results.save(version, this.#library.saved),
      onRead: () => ports.clock.soon(this.#resume),
      onChange: () => this.#run(),
      announce: (notice, done) => this.#library.announce(notice, done),
    });
    this.#head = log.head;
    this.#stored = log.head.height;
    this.#isFounding = ports.context.identity.isNew && log.head.config.members.length < 4;
  }

  /** Why the state that the application brought must not be used. */
  get mismatch(): SynodError | undefined {
    return this.#provenance.mismatch;
  }

  /** The last block that the state includes, with those that it was started with. Undefined in the middle of a restore. */
  get included(): number | undefined {
    return this.#isRestoring ? undefined : Math.max(this.height, this.#after);
  }

  /** See `MultiOptions.storeNote`. */
  get storeNote(): string {
    return this.#note.text;
  }

  get versions(): Versions {
    return this.#library.versions;
  }

  get version(): string | number | undefined {
    return this.#library.versions.shown;
  }

  get divergence(): Divergence | undefined {
    return this.#library.comparer.finding;
  }

  /** Why the state must not be served or copied. */
  get whyDiverged(): string | undefined {
    const { divergence } = this;
    const isRefusing = divergence?.verdict === 'diverged' && this.#machine.onDivergence !== 'warn';
    return isRefusing ? divergence.message : undefined;
  }

  /** Restores the snapshot and applies the blocks that were on disk. */
  replay(done: () => void): void {
    this.#phase = 'replaying';
    this.#waiting.push({ height: this.#stored, done });
    const { current } = this.#ports.context.snapshots;
    this.#run(current && (() => this.#restore(current)));
  }

  /** Applies new blocks from now on. A first outcome must not depend on what the program sets up after the start. */
  goLive(): void {
    if (this.#phase === 'replaying') this.#phase = 'live';
    if (this.#phase === 'live') this.#library.goLive();
    if (this.#isFounding) this.checkHeight(this.#stored);
    else if (this.#after > this.#stored) {
      // Asks at once, because a foreign log can be recognised only while it is shorter than the state.
      this.#ports.invoke({ type: 'sync' }, (result) => {
        if (result.type === 'done') this.checkHeight(result.height);
      });
    }
    this.#run();
  }

  advance(head: Head): void {
    this.#head = head;
    this.#run();
  }

  end(): void {
    this.#phase = 'ended';
    this.#snapshots.turns.end();
    this.#snapshots.cancel();
    this.#library.end();
  }

  when(height: number, done: () => void): void {
    if (height <= this.#answered && !this.#isRestoring) done();
    else this.#waiting.push({ height, done });
  }

  skipped(id: string | undefined): Outcome {
    return this.#results.get(id);
  }

  checkHeight(height: number): void {
    if (!this.#provenance.refutes(height)) return this.#library.learnHeight(height);
    this.end();
    this.#events.refuse(this.mismatch!);
  }

  takeSnapshot(done: (outcome: Outcome) => void): void {
    this.#snapshots.request(this.included ?? this.#head.height, done);
    // The call may come from within `apply`.
    this.#ports.clock.soon(() => this.#run());
  }

  get #isAtHead(): boolean {
    return this.#phase === 'live' && this.height === this.#head.height && this.height >= this.#after;
  }

  /** The last block whose calls have all been answered. */
  get #answered(): number {
    return this.#held.length === 0 ? this.height : this.#held[0]!.height - 1;
  }

  #run(first?: () => void): void {
    if (this.#phase === 'idle' || this.#phase === 'ended' || this.#isPaused) return;
    try {
      first?.();
      if (!this.#isPaused) this.#applyBlocks();
      if (this.#isRestoring) return;
      const due = this.#waiting.filter(({ height }) => height <= this.#answered);
      if (due.length > 0) this.#waiting = this.#waiting.filter(({ height }) => height > this.#answered);
      for (const { done } of due) done();
      if (!this.#isPaused) this.#snapshotIfDue();
    } catch (error) {
      this.end();
      this.#events.fail(error as Error);
    }
  }

  readonly #resume = (): void => {
    this.#isPaused = false;
    this.#run();
  };

  #applyBlocks(): void {
    const { log, snapshots } = this.#ports.context;
    const last = this.#phase === 'live' ? this.#head.height : this.#stored;
    for (let bytes = 0; this.height < last;) {
      if (this.height + 1 < snapshots.first) return this.#restore(snapshots.current!);
      if (bytes >= sliceBytes) {
        this.#isPaused = true;
        return this.#ports.clock.soon(this.#resume);
      }
      const next = this.height + 1;
      const lastIncluded = Math.min(this.#after, this.#library.height, this.#check.recordedUpTo, last);
      // The state includes the blocks up to `after`. Skip them, unless their ids, the library's state or the record of outcomes need them.
      const maySkip = !this.#head.hasIds && lastIncluded > next;
      const block = log.block(maySkip ? lastIncluded : next);
      this.#applyBlock(block);
      const size = block.batches.reduce((sum, { data }) => sum + data.length, blockOverhead);
      bytes += size;
      this.#snapshots.addBytes(size);
    }
  }

  #applyBlock(block: Block): void {
    const { height } = block;
    const isIncluded = height <= this.#after;
    const batches = block.batches.map((batch) => ({ batch, ...unpackBatch<Command>(batch) }));
    // A batch that this server cannot read must end it before anything of the block has taken effect.
    const readers = isIncluded ? [] : batches.map((batch) => this.#readerOf(batch, height));
    const count = batches.reduce((sum, { batch }) => sum + batch.count, 0);
    const answers: Answers = { waiting: [], hasRejection: false };
    this.#library.beforeBlock(block);
    const repeats = this.#rememberIds(batches);
    if (isIncluded) {
      this.#check.skip(height, count);
    } else {
      this.#check.begin(height, height <= this.#stored);
      this.#applyCommands({ block, batches, readers, count, repeats }, answers);
      this.#check.end();
    }
    this.#results.trim();
    this.height = height;
    this.index = block.index + count;
    for (const { batch, notice } of batches) {
      // The queue of an earlier start is long over.
      if (notice?.type === 'snapshot' && height > this.#stored)
        this.#snapshots.turns.hear(batch.origin, notice, height);
    }
    if (answers.waiting.length > 0) this.#hold(height, answers.waiting, answers.hasRejection);
    if (height > this.#library.height) this.#library.afterBlock(block, batches, this.#check.firstThrows(height));
  }

  /** Returns the places in the block of the commands whose id was known already. */
  #rememberIds(batches: readonly UnpackedBatch<Command>[]): Set<number> {
    const repeats = new Set<number>();
    let firstPlace = 0;
    for (const { batch, ids } of batches) {
      // The array has holes for the commands without an id, which `forEach` leaves out.
      ids.forEach((id, at) => {
        const isNew = this.#results.add(id!);
        if (!isNew) repeats.add(firstPlace + at);
      });
      firstPlace += batch.count;
    }
    return repeats;
  }

  /** A command's `place` counts through the whole block, and `at` through its batch. */
  #applyCommands({ block, batches, readers, count, repeats }: OpenBlock<Command>, answers: Answers): void {
    const { height, time } = block;
    // `position.last` marks the last command that `apply` sees, which a repeat never is.
    let last = count - 1;
    while (repeats.has(last)) last--;
    let place = 0;
    for (const [i, { batch, ids, command }] of batches.entries()) {
      const submissions = this.#events.submissionsOf(batch, height);
      for (let at = 0; at < batch.count; at++, place++) {
        const id = ids[at];
        const call = submissions?.[at]!.call;
        if (repeats.has(place)) {
          if (call) this.#answer(call, this.#results.get(id), answers);
          continue;
        }
        const position = { height, last: place === last, index: block.index + place + 1, origin: batch.origin, time };
        const outcome = this.#apply(readers[i]!, command, at, position);
        this.#check.check(place, outcome);
        if (id !== undefined) this.#results.set(id, outcome);
        if (call && outcome.threw) answers.hasRejection = true;
        if (call) this.#answer(call, outcome, answers);
      }
    }
  }

  /** Settles the call at once, unless a throw in this block or an earlier one is not on record yet. */
  #answer(call: Call, outcome: Outcome, answers: Answers): void {
    const mustWait = answers.hasRejection || this.#held.length > 0;
    if (mustWait) answers.waiting.push([call, outcome]);
    else this.#events.settle(call, outcome);
  }

  #apply(reader: Reader<Command>, command: Decoded<Command>['command'], at: number, position: FullPosition): Outcome {
    try {
      return applyCommand(reader, command, at, position);
    } catch (error) {
      const { height, index } = position;
      const message = `apply halted this server at command ${index} in block ${height}: ${(error as HaltError).message}`;
      const fields = { height: String(height), index: String(index) };
      this.#ports.report('error', 'apply-halted', `${message}. Remove the cause, and start it again`, fields);
      throw error;
    }
  }

  /** A throw is on record before its caller hears of it. Later answers wait too, so that calls settle in log order. */
  #hold(height: number, answers: [Call, Outcome][], hasRejection: boolean): void {
    const block = { height, answers, isDurable: !hasRejection };
    this.#held.push(block);
    if (!hasRejection) return;
    this.#ports.invoke({ type: 'flush' }, () => {
      block.isDurable = true;
      while (this.#held[0]?.isDurable) {
        for (const [call, outcome] of this.#held.shift()!.answers) this.#events.settle(call, outcome);
      }
      if (this.#waiting.length > 0) this.#ports.clock.soon(() => this.#run());
    });
  }

  /** Undefined for a notice that any version can take. A switch ends a server that lacks its version. */
  #readerOf({ version, notice, needsCodec }: Decoded<Command>, height: number): Reader<Command> | undefined {
    const isAnyVersion = notice !== undefined && (notice.type !== 'switch' || height <= this.#library.height);
    if (isAnyVersion) return undefined;
    const reader = this.#provenance.reader(version, () => `block ${height}`);
    if (reader.codec || !needsCodec) return reader;
    throw new SynodError('config', 'codec: is missing, but the log holds commands that a codec has encoded');
  }

  #snapshotIfDue(): void {
    if (!this.#isAtHead) return;
    if (this.whyDiverged !== undefined) return this.#snapshots.turns.leave();
    if (!this.#snapshots.isDue(this.#head, this.#library.comparer.hasOpenDifference)) return;
    this.#isPaused = true;
    this.#snapshots.take(this.#head);
  }

  #restore({ id, head, chunks, reserved }: Manifest): void {
    const { snapshots } = this.#ports.context;
    const isIncluded = head.height <= this.#after;
    function* read(from: number, to: number): Generator<Uint8Array> {
      for (let index = from; index < to; index++) {
        const chunk = snapshots.chunk(id, index);
        invariant(chunk, `chunk ${index} of the snapshot is stored`);
        yield chunk;
      }
    }
    this.#snapshots.cancel();
    const { version, library } = this.#results.load(Buffer.concat([...read(0, reserved)]));
    const { restore } = isIncluded
      ? {}
      : this.#provenance.reader(version, () => `the snapshot of block ${head.height}`);
    if (!restore && !isIncluded) {
      const message = `restore: is missing, but a snapshot has replaced the log up to block ${head.height}`;
      throw new SynodError('config', message);
    }
    this.#isPaused = this.#isRestoring = true;
    // Only a `wake` deletes chunks, and the loop steps it after all commands that are waiting, so this is in time.
    this.#ports.invoke({ type: 'pin', snapshot: id });
    const done = (failure?: { error: unknown }): void => {
      if (this.#phase === 'ended') return;
      if (failure) {
        this.end();
        const message = `restore failed for the snapshot of block ${head.height}: ${messageOf(failure.error)}`;
        const isStore = failure.error instanceof SynodError && failure.error.code === 'corrupt';
        return this.#events.fail(new SynodError(isStore ? 'corrupt' : 'config', message, { cause: failure.error }));
      }
      this.#ports.invoke({ type: 'pin', snapshot: undefined });
      this.height = head.height;
      this.index = head.index;
      this.#snapshots.restored(head);
      this.#isRestoring = false;
      this.#library.skipTo(head.height, this.#provenance.versionOf(version), library, !isIncluded);
      const fields = { height: String(head.height) };
      if (!isIncluded)
        this.#ports.report('info', 'snapshot-restored', `restored the snapshot of block ${head.height}`, fields);
      this.#ports.clock.soon(this.#resume);
    };
    if (isIncluded) done();
    else restore!(read(reserved, chunks), done);
  }
}
