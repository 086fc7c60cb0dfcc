import { invariant, SynodError, type NodeId } from '@synod/kernel';
import type { Block } from '@synod/paxos';
import type { Position, ReplicaOptions } from './options.js';
import type { OutcomeRecords, Throws } from './outcome-records.js';
import { messageOf, type Thrown } from './thrown.js';

type Outcome<Result> =
  { readonly threw: false; readonly result: Result } | { readonly threw: true; readonly error: unknown };

type Options<Command, Result> = Pick<
  ReplicaOptions<Command, Result>,
  'id' | 'apply' | 'after' | 'acceptChangedOutcomes'
>;

/** How many characters of an error's message are stored. */
const storedMessageLength = 200;

/**
 * Applies the commands of committed blocks, each once and in order: first those that were on disk at the start, which
 * must end as they did the first time, then those that arrive.
 */
export class Applier<Command, Result> {
  readonly #self: NodeId;
  readonly #apply: (command: Command, position: Position) => Result;
  readonly #after: number;
  readonly #acceptsChanges: boolean;
  readonly #records: Pick<OutcomeRecords, 'get' | 'set'>;
  readonly #log: Pick<Thrown, 'tell' | 'unverified' | 'changed'>;
  #height: number;
  #live = false;
  /** Committed since the start, and not applied yet. */
  readonly #arrived: Block<string>[] = [];
  /** What came of the commands of this server whose submission is not answered yet, by sequence. */
  readonly #outcomes = new Map<number, Outcome<Result>>();

  constructor(
    { id, apply, after = 0, acceptChangedOutcomes = false }: Options<Command, Result>,
    records: Pick<OutcomeRecords, 'get' | 'set'>,
    log: Pick<Thrown, 'tell' | 'unverified' | 'changed'>,
  ) {
    this.#self = id;
    this.#apply = apply;
    this.#after = after;
    this.#acceptsChanges = acceptChangedOutcomes;
    this.#height = after;
    this.#records = records;
    this.#log = log;
  }

  /** Throws `SynodError` `config` if the log ends at `height`, where the state is said to hold more: it is another log's. */
  mustReach(height: number): void {
    if (height >= this.#after) return;
    const message = `after: the state claims to include block ${this.#after}, but the log ends at block ${height}: the state does not belong to this log`;
    throw new SynodError('config', message, { definite: false });
  }

  /** Of the last block whose commands the state holds. */
  get height(): number {
    return this.#height;
  }

  /** Whether the block was on disk at the start. */
  isReplay({ height }: Block<string>): boolean {
    return height < (this.#arrived[0]?.height ?? Number.POSITIVE_INFINITY);
  }

  /**
   * Applies the next of the blocks that were on disk at the start. Throws `SynodError` `config` at the first command that
   * throws although it first returned, or the reverse.
   */
  replay(block: Block<string>): void {
    const { height } = block;
    const recorded = this.#records.get(height);
    const firstThrows = new Map(recorded);
    const throws: Throws[number][] = [];
    for (const index of block.entries.keys()) {
      const outcome = this.#applyCommand(block, index);
      const first = recorded ? firstThrows.get(index) : null;
      if (first === null) {
        // A throw may be the fault of this start. Recording it would lock out a corrected `apply`.
        if (outcome.threw) this.#log.unverified(height, outcome.error);
      } else if (outcome.threw !== (first !== undefined)) {
        const error = changedOutcome(height, index, first, outcome);
        if (!this.#acceptsChanges) throw error;
        this.#log.changed(height, error);
      }
      if (outcome.threw) throws.push([index, first === undefined ? storedMessage(outcome.error) : first]);
    }
    if (JSON.stringify(throws) !== JSON.stringify(recorded)) this.#records.set(height, throws);
    this.#height = height;
  }

  /** The replay is over: from now on `applyArrived` applies. */
  caughtUp(): void {
    this.#live = true;
  }

  /** Takes a block that was just committed. */
  arrive(block: Block<string>): void {
    this.#arrived.push(block);
  }

  /**
   * Applies the blocks that have arrived, and records their outcomes. During the start they wait: a first outcome must
   * not depend on what the program sets up only when `startReplica` has resolved.
   */
  applyArrived(): void {
    if (!this.#live || this.#arrived.length === 0) return;
    for (const block of this.#arrived.splice(0)) {
      if (block.height !== this.#height + 1) continue; // the state holds it already
      const throws: Throws[number][] = [];
      for (const [index, { owner, sequence }] of block.entries.entries()) {
        const outcome = this.#applyCommand(block, index);
        if (outcome.threw) throws.push([index, storedMessage(outcome.error)]);
        if (owner === this.#self) this.#outcomes.set(sequence, outcome);
      }
      this.#records.set(block.height, throws);
      this.#height = block.height;
    }
  }

  /** What `apply` returned for a command of this server, or throws what it threw. Once; what came before is forgotten. */
  resultOf(sequence: number): Result {
    const outcome = this.#outcomes.get(sequence);
    invariant(outcome, `command ${sequence} was answered, so it was applied`);
    for (const before of this.#outcomes.keys()) {
      if (before > sequence) break;
      this.#outcomes.delete(before);
    }
    if (outcome.threw) throw outcome.error;
    return outcome.result;
  }

  #applyCommand({ height, entries }: Block<string>, index: number): Outcome<Result> {
    const command = JSON.parse(entries[index]!.value) as Command;
    try {
      const result = this.#apply(command, { height, last: index === entries.length - 1 });
      if (isPromise(result)) throw asynchronous(result);
      return { threw: false, result };
    } catch (error) {
      this.#log.tell(height, error);
      return { threw: true, error };
    }
  }
}

function storedMessage(error: unknown): string {
  return messageOf(error).slice(0, storedMessageLength);
}

/** `first`: the message that the command first threw, if it did. */
function changedOutcome(height: number, index: number, first: string | undefined, now: Outcome<unknown>): SynodError {
  const change = now.threw
    ? `returned when it was first applied, but threw on replay: ${messageOf(now.error)}`
    : `returned on replay, but threw when it was first applied: ${first}`;
  const advice = 'Correct `apply` and start again, or set `acceptChangedOutcomes` if the change is intended';
  return new SynodError('config', `apply: command ${index + 1} of the block at height ${height} ${change}. ${advice}`, {
    cause: now.threw ? now.error : undefined,
  });
}

function isPromise(result: unknown): result is PromiseLike<unknown> {
  return typeof (result as PromiseLike<unknown> | undefined)?.then === 'function';
}

/** What comes of the promise is of no account: unhandled, a rejection would end this server, and all others, at every start. */
function asynchronous(promise: PromiseLike<unknown>): SynodError {
  promise.then(undefined, () => {});
  return new SynodError('invalid_argument', '`apply` returned a promise: it must be done when it returns', {
    definite: false,
  });
}
