// Detects a change of `apply` that gives already applied commands another outcome.
//
// Each server records which commands threw when it first applied them. If a command that first returned throws on a
// replay, the new `apply` builds another state than the one that callers have seen, so the start is refused, unless
// `acceptChangedOutcomes` is set. The record of a block is stored as its *note*, a text that the log keeps beside the
// block on this server only. A block that is known to have no throws needs none. `Log.applied` says up to which height
// the absence of a note can be trusted.
import { SynodError } from '@synod/kernel';
import { messageOf } from '../encoding/message-of.js';
import type { Ports } from '../ports/ports.js';
import type { Outcome } from '../ports/state-machine.js';
import { ThrowLogger } from './throw-logger.js';

/** How many characters of an error's message are stored. */
const storedMessageLength = 200;

/**
 * The stored form of a block's record: the commands that threw, by their place in the block, with the message. The message is null
 * for a command whose first outcome is unknown.
 */
type Throws = [place: number, message: string | null][];

/**
 * The outcome that a command had when this server first applied it.
 *
 * - `isFirst`: the command is being applied for the first time now.
 * - `unknown`: it may have been applied before, but a crash has lost the record, or that was before this store existed.
 */
type FirstOutcome =
  | { readonly kind: 'isFirst' | 'unknown' | 'returned' }
  | { readonly kind: 'threw'; readonly message: string };

const isFirst: FirstOutcome = { kind: 'isFirst' };
const unknown: FirstOutcome = { kind: 'unknown' };
const returned: FirstOutcome = { kind: 'returned' };
const noneListed: ReadonlyMap<number, FirstOutcome> = new Map();

export interface ReplayCheckOptions {
  /** The option `acceptChangedOutcomes`. */
  readonly acceptsChanges: boolean;
  /**
   * The option `after` skipped the blocks up to this height, so a missing note there does not mean that nothing threw.
   */
  readonly unrecordedUpTo: number;
  /** Called before a new outcome of a block replaces the recorded one. */
  readonly onAccepted: (height: number) => void;
}

/**
 * Records the first outcomes of each block, and checks a replay against them. For a block that is applied, call
 * `begin`, then `check` for each command, then `end`. For a block that the state already includes, call `skip`.
 */
export class ReplayCheck {
  readonly #ports: Ports;
  readonly #options: ReplayCheckOptions;
  readonly #throwLogger: ThrowLogger;
  /** The height that `begin` was last called with, and the stored record of that block's throws at that time. */
  #height = 0;
  #note: string | undefined;
  /** `#listed` holds the first outcomes in `#note`, by position. `#unlisted` is that of every other command. */
  #listed = noneListed;
  #unlisted = isFirst;
  /** The new record of the current block's throws, which `end` stores. */
  #throws: Throws = [];
  #hasAccepted = false;

  constructor(ports: Ports, options: ReplayCheckOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#throwLogger = new ThrowLogger(ports);
  }

  /** Up to this height, outcomes are either on record or known to be missing, so `skip` has nothing to store. */
  get recordedUpTo(): number {
    return Math.max(this.#ports.context.log.applied, this.#options.unrecordedUpTo);
  }

  begin(height: number, isReplay: boolean): void {
    const { log } = this.#ports.context;
    this.#height = height;
    this.#throws = [];
    this.#hasAccepted = false;
    this.#note = isReplay ? log.note(height) : undefined;
    this.#listed = this.#note === undefined ? noneListed : firstOutcomesIn(this.#note);
    const isVouchedFor = height <= log.applied && height > this.#options.unrecordedUpTo;
    if (!isReplay) this.#unlisted = isFirst;
    else this.#unlisted = this.#note !== undefined || isVouchedFor ? returned : unknown;
  }

  /**
   * Checks a command's outcome against its first one. If it first returned and now throws, this throws `SynodError`
   * `config`, unless `acceptChangedOutcomes` is set. If it first threw and now returns, this only warns.
   */
  check(place: number, { threw, value }: Outcome): void {
    const first = this.#listed.get(place) ?? this.#unlisted;
    if (threw) this.#takeThrow(place, first, value);
    else if (first.kind === 'threw') this.#takeMissingThrow(place, first.message);
  }

  /**
   * Ends the block, and queues its record for the next write. The note is queued before `log.applied` is raised,
   * because a missing note at or below that height means that nothing threw.
   */
  end(): void {
    const height = this.#height;
    if (this.#hasAccepted) this.#options.onAccepted(height);
    const text = this.#throws.length > 0 ? JSON.stringify(this.#throws) : undefined;
    if (text !== this.#note) this.#ports.invoke({ type: 'note', height, text });
    if (height > this.#ports.context.log.applied) this.#ports.invoke({ type: 'applied', height });
  }

  /**
   * Passes over a block that the state already includes. If a crash has lost the record of its outcomes, they are
   * stored as unknown. Otherwise `log.applied` would rise past a block without a note, which means that nothing threw,
   * and a later full replay would mistake the block's throws for new ones.
   */
  skip(height: number, commands: number): void {
    const { log } = this.#ports.context;
    const isOnRecord = height <= this.recordedUpTo || log.note(height) !== undefined;
    if (isOnRecord || commands === 0) return;
    const allUnknown: Throws = Array.from({ length: commands }, (_, place) => [place, null]);
    this.#ports.invoke({ type: 'note', height, text: JSON.stringify(allUnknown) });
  }

  /** The places of the commands that are known to have thrown when a block was first applied. */
  firstThrows(height: number): readonly number[] {
    const isCurrent = height === this.#height;
    const throws = isCurrent ? this.#throws : (JSON.parse(this.#ports.context.log.note(height) ?? '[]') as Throws);
    return throws.filter(([, message]) => message !== null).map(([place]) => place);
  }

  #takeThrow(place: number, first: FirstOutcome, error: unknown): void {
    const height = this.#height;
    this.#throwLogger.log(height, error);
    switch (first.kind) {
      case 'isFirst':
        return this.#record(place, storedMessageOf(error));
      case 'threw':
        return this.#record(place, first.message);
      case 'unknown':
        // A bug in the present `apply` may have caused this throw, so the first outcome stays unknown. If the throw
        // were recorded, a corrected `apply` would later seem to have changed the outcome.
        this.#throwLogger.unverified(height, error);
        return this.#record(place, null);
      case 'returned': {
        const change = newThrowError(height, place, error);
        if (!this.#options.acceptsChanges) throw change;
        this.#throwLogger.changed(height, change, true);
        this.#hasAccepted = true;
        return this.#record(place, storedMessageOf(error));
      }
    }
  }

  /**
   * Handles a command that first threw but returns on replay. This warns but does not fail the start, because an
   * `apply` that keeps its state on disk may have skipped a command which that state already includes.
   */
  #takeMissingThrow(place: number, firstMessage: string): void {
    const { acceptsChanges } = this.#options;
    this.#throwLogger.changed(this.#height, missingThrowError(this.#height, place, firstMessage), acceptsChanges);
    if (acceptsChanges) this.#hasAccepted = true;
    // Keep the recorded throw: if the command was only skipped, a later replay from an empty state throws again.
    else this.#record(place, firstMessage);
  }

  #record(place: number, message: string | null): void {
    this.#throws.push([place, message]);
  }
}

function firstOutcomesIn(note: string): Map<number, FirstOutcome> {
  const outcomes = new Map<number, FirstOutcome>();
  for (const [place, message] of JSON.parse(note) as Throws) {
    outcomes.set(place, message === null ? unknown : { kind: 'threw', message });
  }
  return outcomes;
}

function storedMessageOf(error: unknown): string {
  return messageOf(error).slice(0, storedMessageLength);
}

function newThrowError(height: number, place: number, cause: unknown): SynodError {
  const change = `returned when it was first applied, but threw on replay: ${messageOf(cause)}`;
  const advice = 'Correct `apply` and start again, or set `acceptChangedOutcomes` if the change is intended';
  return new SynodError('config', `${nameCommand(height, place)} ${change}. ${advice}`, { cause });
}

function missingThrowError(height: number, place: number, firstMessage: string): SynodError {
  const change = `returned on replay, but threw when it was first applied: ${firstMessage}`;
  const advice =
    'Unless `apply` skips what its state already includes, this state may now differ from that of other servers';
  return new SynodError('config', `${nameCommand(height, place)} ${change}. ${advice}`);
}

function nameCommand(height: number, place: number): string {
  return `apply: command ${place + 1} of the block at height ${height}`;
}
