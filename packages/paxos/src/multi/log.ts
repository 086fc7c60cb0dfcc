import { invariant } from '@synod/kernel';
import { compareBallots, noBallot, sameBallot, type Ballot } from '../ballot.js';
import { assertNoFork } from '../fork.js';
import { advance, firstHead, sizeOf, type Block, type Head } from './model.js';
import { MostVoters } from './instances/most-voters.js';
import type { MultiOptions, Vote } from './protocol.js';
import { multiKeys, type MultiRecord } from './records.js';
import type { Step } from './step.js';

/** How many of the last blocks stay in memory. */
const cached = 8;
/**
 * The log's size is tracked for groups of consecutive blocks (runs) of about this many bytes, and not for each block.
 */
const runBytes = 64 << 10;

/**
 * The committed blocks, and the acceptor for the height after them. A server votes only for that one height, so it
 * has accepted nothing above it, and one promise covers all heights to come.
 *
 * A block is written when it is accepted, or at its commit if this server has not accepted it. The commit of an
 * accepted block goes with the next write: after a crash before that, the server has an accepted block again, and any
 * leader will choose the same one.
 */
export class Log {
  head: Head;
  promised: Ballot = noBallot;
  accepted: Vote | undefined;
  /** The height up to which the application has applied the blocks and recorded its notes on them (see `setNote`). */
  applied = 0;
  /** @internal */
  readonly mostVoters: MostVoters;
  readonly #context: Step;
  readonly #recent: (Block | undefined)[] = [];
  readonly #notes = new Map<number, string | undefined>();
  /**
   * The recently committed blocks in groups, each with its last height and its size. `#bytes` is their total size, and
   * `#floor` is the last height of the group that was dropped last.
   */
  readonly #runs: { last: number; bytes: number }[] = [];
  #bytes = 0;
  #floor = 0;
  /** When the unsaved changes must be stored: `now` in this step, and `later` with the next write or flush. */
  #write: 'later' | 'now' | undefined;
  /**
   * The promise and the committed height that were last stored. Peers rely on both, so `save` asserts that neither
   * falls.
   */
  #saved = { promised: noBallot, height: 0 };

  constructor(context: Step, founders: MultiOptions['founders']) {
    this.#context = context;
    this.head = firstHead(founders);
    this.mostVoters = new MostVoters(context);
  }

  recover({ head, promised, accepted, applied }: MultiRecord<'log'>): void {
    // Until the membership first changes, the initial members and their addresses come from the options, if this server
    // is configured as one of them. Otherwise they come from the disk.
    const config = head.config.height === 0 && this.head.config.members.length > 0 ? this.head.config : head.config;
    this.head = { ...head, config };
    this.promised = promised;
    this.accepted = accepted && { ballot: accepted, block: this.block(head.height + 1) };
    this.applied = applied;
    this.#saved = { promised, height: head.height };
  }

  /** Returns the block at `height`, from the cache or from storage. The block must exist. */
  block(height: number): Block {
    const recent = this.#recent[height % cached];
    if (recent?.height === height) return recent;
    const record = this.#context.reader.get(multiKeys.block(height));
    invariant(record?.type === 'block', () => `block ${height} is stored`);
    return record.block;
  }

  /** Phase 1b: promises only a ballot that is at least as high as any promised before. */
  promise(ballot: Ballot): boolean {
    const order = compareBallots(ballot, this.promised);
    if (order <= 0) return order === 0;
    this.promised = ballot;
    this.#write = 'now';
    return true;
  }

  /** Votes for the block after the head, unless a higher ballot was promised. */
  accept(vote: Vote): boolean {
    if (!this.promise(vote.ballot)) return false;
    if (this.accepted && sameBallot(this.accepted.ballot, vote.ballot)) return true;
    this.#store(vote.block);
    this.accepted = vote;
    return true;
  }

  /** Appends the chosen block after the head. */
  commit(block: Block): void {
    if (!this.accepted || !sameBallot(this.accepted.block.ballot, block.ballot)) this.#store(block);
    this.#write ??= 'later';
    this.#recent[block.height % cached] = block;
    this.head = advance(this.head, block);
    this.accepted = undefined;
    if (block.members) this.mostVoters.see(block.members);
    if ((this.#runs.at(-1)?.bytes ?? runBytes) >= runBytes) this.#runs.push({ last: 0, bytes: 0 });
    const [run, bytes] = [this.#runs.at(-1)!, sizeOf(block)];
    run.last = block.height;
    run.bytes += bytes;
    this.#bytes += bytes;
  }

  /**
   * Returns a height above which the blocks that this process has committed take at most `bytes`. The result never
   * decreases from one call to the next.
   */
  heightWithin(bytes: number): number {
    while (this.#bytes > bytes) {
      const run = this.#runs.shift()!;
      this.#bytes -= run.bytes;
      this.#floor = run.last;
    }
    return this.#floor;
  }

  /**
   * Moves the head to that of an installed snapshot, or to the first head of a cluster that `Founding` has just
   * bootstrapped.
   */
  skipTo(head: Head): void {
    invariant(head.index >= this.head.index, 'a snapshot includes every command of the log that it replaces');
    assertNoFork(
      head.config.height >= this.head.config.height,
      () => 'a snapshot has an earlier membership than the log',
    );
    this.head = head;
    this.accepted = undefined;
    this.mostVoters.see(head.config.members);
    this.#write = 'now';
  }

  /** The text that the application has attached to a block with `setNote`, if any. */
  note(height: number): string | undefined {
    if (this.#notes.has(height)) return this.#notes.get(height);
    const record = this.#context.reader.get(multiKeys.note(height));
    return record?.type === 'note' ? record.text : undefined;
  }

  /** Sets or removes the note of a block. It is stored with the next write. */
  setNote(height: number, text: string | undefined): void {
    this.#notes.set(height, text);
    this.#write ??= 'later';
  }

  /** Raises {@link Log.applied}. It is stored with the next write. */
  setApplied(height: number): void {
    if (height <= this.applied) return;
    this.applied = height;
    this.#write ??= 'later';
  }

  /** Makes this step store the changes that were deferred to the next write. */
  flush(): void {
    if (this.#write) this.#write = 'now';
  }

  /**
   * Called at the end of each step. Stores the log's state if that is urgent, or if the step writes anything else,
   * because such a record (a block or a snapshot) may depend on the current head.
   */
  save(): void {
    const { effects } = this.#context;
    if (this.#write !== 'now' && effects.persist.length === 0) return;
    this.#write = undefined;
    const { head, promised, accepted, applied } = this;
    invariant(compareBallots(promised, this.#saved.promised) >= 0, 'a promise never falls');
    invariant(head.height >= this.#saved.height, 'a committed block stays committed');
    invariant(!accepted || compareBallots(accepted.ballot, promised) <= 0, 'a vote raises the promise to its ballot');
    invariant(!accepted || accepted.block.height === head.height + 1, 'a vote is for the block after the head');
    this.#saved = { promised, height: head.height };
    effects.put(multiKeys.log, { type: 'log', head, promised, accepted: accepted?.ballot, applied });
    if (this.#notes.size === 0) return;
    for (const [height, text] of this.#notes) {
      effects.put(multiKeys.note(height), text === undefined ? undefined : { type: 'note', text });
    }
    this.#notes.clear();
  }

  #store(block: Block): void {
    const { height, ballot, index, time } = this.head;
    assertNoFork(
      block.height === height + 1 && sameBallot(block.previous, ballot),
      () => `block ${block.height} does not continue the log, which ends at ${height}`,
    );
    assertNoFork(
      block.index === index,
      () => `block ${block.height} counts ${block.index} earlier commands, but the log has ${index}`,
    );
    assertNoFork(block.time >= time, () => `block ${block.height} is dated before the block below it`);
    this.#context.effects.put(multiKeys.block(block.height), { type: 'block', block });
  }
}
