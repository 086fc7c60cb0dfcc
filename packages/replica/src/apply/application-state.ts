// Applies one block to the application's state.
//
// The library cannot see the state itself. This file keeps the height that the state has reached, and the results of
// the last commands with an id. It passes each command to the `apply` of its version, checks the outcome against the
// record of an earlier start, and hands it to the caller, if that is in this process. `Applier` decides which block
// comes next, and when.
import { invariant, SynodError } from '@synod/kernel';
import type { Batch, Block, Head } from '@synod/paxos/multi';
import type { Submission } from '../calls/submissions.js';
import { unpackBatch, type Decoded } from '../encoding/commands.js';
import { messageOf } from '../encoding/message-of.js';
import { HaltError } from '../halt-error.js';
import type { FullPosition } from '../options.js';
import type { Ports } from '../ports/ports.js';
import type { Outcome, Reader, StateMachine } from '../ports/state-machine.js';
import type { Answers } from './answers.js';
import type { LibraryState } from './library-state.js';
import type { Provenance } from './provenance.js';
import { ReplayCheck } from './replay-check.js';
import { applyCommand, Results } from './results.js';

export type UnpackedBatch<Command> = Decoded<Command> & { readonly batch: Batch };

/** A block whose commands are about to be applied. */
interface OpenBlock<Command> {
  readonly block: Block;
  readonly batches: readonly UnpackedBatch<Command>[];
  /** For each batch, the functions of its version. May be undefined for a notice, which is a batch without commands. */
  readonly readers: readonly (Reader<Command> | undefined)[];
  /** The number of commands in the block. */
  readonly count: number;
  /** The positions, within the block, of the commands that repeat a known id. */
  readonly repeats: ReadonlySet<number>;
}

export interface ApplicationStateParts<Command> {
  readonly provenance: Provenance<Command>;
  readonly library: LibraryState;
  readonly answers: Answers;
  /** The calls that wait for a batch, if this process sent it. */
  submissionsOf(batch: Batch, height: number): readonly Submission[] | undefined;
  /** Receives the batches of each block once the state includes it. */
  onApplied(batches: readonly UnpackedBatch<Command>[], height: number): void;
}

/**
 * Tracks how far the application's state has followed the log. `height` starts at 0 and only rises. The blocks up to
 * `after` are already in the state, so they are not applied, and may be left out altogether. Later blocks are left out
 * only if a snapshot covers them (`skipTo`).
 */
export class ApplicationState<Command> {
  /** The last block that was applied, or skipped as already included, and the index of its last command. */
  height = 0;
  index = 0;
  /** The option `after`: the state already included the blocks up to this height when the server started. */
  readonly after: number;
  readonly results: Results = new Results();
  /** The height of the last block whose commands have added a result to `results` since this server started. */
  lastResultAt = 0;
  readonly #ports: Ports;
  readonly #parts: ApplicationStateParts<Command>;
  readonly #check: ReplayCheck;

  constructor(ports: Ports, machine: StateMachine<Command>, parts: ApplicationStateParts<Command>) {
    this.#ports = ports;
    this.#parts = parts;
    this.after = machine.after ?? 0;
    this.#check = new ReplayCheck(ports, {
      acceptsChanges: machine.acceptChangedOutcomes ?? false,
      unrecordedUpTo: parts.provenance.unrecordedUpTo,
      onAccepted: (height) => parts.library.acceptChange(height),
    });
  }

  /** The state, the library's state and the record of outcomes all include the blocks up to this height. */
  get knownUpTo(): number {
    return Math.min(this.after, this.#parts.library.height, this.#check.recordedUpTo);
  }

  /**
   * Applies the next block, unless the state already includes it. Throws if this server cannot continue.
   *
   * @param isReplay - Whether the block was on disk when the server started, so that it may have been applied before.
   */
  apply(block: Block, isReplay: boolean): void {
    const { library, answers } = this.#parts;
    const { height } = block;
    const isIncluded = height <= this.after;
    invariant(height > this.height, 'each block is applied once');
    invariant(height === this.height + 1 || isIncluded, 'only blocks that the state includes are left out');
    const batches = block.batches.map((batch) => ({ batch, ...unpackBatch<Command>(batch) }));
    // Look up the functions for all batches first. If a version or codec is missing, the server must fail before any
    // command of the block has taken effect.
    const readers = isIncluded ? [] : batches.map((batch) => this.#readerOf(batch, height));
    const count = batches.reduce((sum, { batch }) => sum + batch.count, 0);

    library.beforeBlock(block);
    const repeats = this.#rememberIds(batches);
    if (isIncluded) {
      this.#check.skip(height, count);
    } else {
      this.#check.begin(height, isReplay);
      this.#applyCommands({ block, batches, readers, count, repeats });
      this.#check.end();
    }
    this.results.trim();
    this.height = height;
    this.index = block.index + count;

    this.#parts.onApplied(batches, height);
    answers.reach(height);
    // The library's state is saved separately from the application's, so it may already include a replayed block.
    if (height > library.height) library.afterBlock(block, batches, this.#check.firstThrows(height));
  }

  /** Moves the height and the index forward to those of a snapshot, which the state includes by now. */
  skipTo({ height, index }: Head): void {
    invariant(height >= this.height, 'a snapshot never takes the state back');
    this.height = height;
    this.index = index;
    this.#parts.answers.reach(height);
  }

  /**
   * Returns the functions of the version that wrote a batch, and throws `config` if the options lack them. A notice
   * needs none and gives undefined, except for a new version switch: a server that lacks that version must fail.
   */
  #readerOf({ version, notice, needsCodec }: Decoded<Command>, height: number): Reader<Command> | undefined {
    const { library, provenance } = this.#parts;
    const isAnyVersion = notice !== undefined && (notice.type !== 'switch' || height <= library.height);
    if (isAnyVersion) return undefined;
    const reader = provenance.reader(version, () => `block ${height}`);
    if (reader.codec || !needsCodec) return reader;
    throw new SynodError('config', 'codec: is missing, but the log holds commands that a codec has encoded');
  }

  /**
   * Remembers the command ids of a block. Returns the positions in the block of the commands that repeat a known id.
   */
  #rememberIds(batches: readonly UnpackedBatch<Command>[]): Set<number> {
    const repeats = new Set<number>();
    let firstPlace = 0;
    for (const { batch, ids } of batches) {
      // The array has holes for the commands without an id, which `forEach` leaves out.
      ids.forEach((id, at) => {
        const isNew = this.results.add(id!);
        if (!isNew) repeats.add(firstPlace + at);
      });
      firstPlace += batch.count;
    }
    return repeats;
  }

  /** Applies the commands of a block in order. `place` is a command's position in the block, and `at` in its batch. */
  #applyCommands({ block, batches, readers, count, repeats }: OpenBlock<Command>): void {
    const { answers } = this.#parts;
    const { height, time } = block;
    // `position.last` must mark the last command that reaches `apply`. Commands that repeat an id never reach it.
    let last = count - 1;
    while (repeats.has(last)) last--;
    let place = 0;
    for (const [i, { batch, ids, command }] of batches.entries()) {
      const submissions = this.#parts.submissionsOf(batch, height);
      const decode = this.#reportingFailures(command, height, block.index + place + 1);
      for (let at = 0; at < batch.count; at++, place++) {
        const id = ids[at];
        const call = submissions?.[at]!.call;
        if (repeats.has(place)) {
          if (call) answers.add(call, this.results.get(id));
          continue;
        }
        const position = { height, last: place === last, index: block.index + place + 1, origin: batch.origin, time };
        const outcome = this.#applyCommand(readers[i]!, decode, at, position);
        this.#check.check(place, outcome);
        if (id !== undefined) this.#remember(id, outcome, height);
        if (call) answers.add(call, outcome);
      }
    }
  }

  #remember(id: string, outcome: Outcome, height: number): void {
    this.results.set(id, outcome);
    this.lastResultAt = height;
  }

  /**
   * Wraps `decode` so that its failures are logged. A command that cannot be decoded counts as one that threw, because
   * one bad command must not stop every server. Its caller may be on another server that can decode it, so this log
   * line may be the only sign of the failure.
   */
  #reportingFailures(
    decode: Decoded<Command>['command'],
    height: number,
    firstIndex: number,
  ): Decoded<Command>['command'] {
    return (at, codec) => {
      try {
        return decode(at, codec);
      } catch (error) {
        if (error instanceof HaltError) throw error;
        const index = firstIndex + at;
        const problem = `command ${index} in block ${height} cannot be decoded, so this server skips it (${messageOf(error)})`;
        const advice = 'Check that all servers have the same codec and runtime';
        const fields = { height: String(height), index: String(index) };
        this.#ports.report('error', 'decode-failed', `${problem}. ${advice}`, fields);
        throw error;
      }
    };
  }

  /** Applies one command, and returns what `apply` returned or threw. A `HaltError` is logged and rethrown instead. */
  #applyCommand(
    reader: Reader<Command>,
    command: Decoded<Command>['command'],
    at: number,
    position: FullPosition,
  ): Outcome {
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
}
