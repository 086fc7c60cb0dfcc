// Notices when a change of the program has changed the past.
//
// Each server records which commands threw when it first applied them. If a command that first returned throws on a replay, the
// new `apply` builds another state than the one that callers have seen, so the start is refused. The record of a block is its note,
// and a block without throws has none. `Log.applied` says up to which height the absence of a note can be trusted.
import { SynodError } from '@synod/kernel';
import { messageOf } from '../encoding/message-of.js';
import type { Ports } from '../ports/ports.js';
import type { Outcome } from '../ports/state-machine.js';
import { Thrown } from './thrown.js';

/** How many characters of an error's message are stored. */
const storedMessageLength = 200;

/**
 * The stored form of a block's record: the commands that threw, by their place in the block, with the message. The message is null
 * for a command whose first outcome is unknown.
 */
type Throws = [place: number, message: string | null][];

/**
 * What a command did when this server first applied it.
 *
 * - `isFirst`: this is the first time.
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
  /** No outcomes are on record up to this height. */
  readonly unrecordedUpTo: number;
  /** Called before a new outcome of a block replaces the recorded one. */
  readonly onAccepted: (height: number) => void;
}

/** Records the first outcomes of each block, and holds a replay to them. A block takes `begin`, `check` and `end`, or `skip`. */
export class ReplayCheck {
  readonly #ports: Ports;
  readonly #options: ReplayCheckOptions;
  readonly #thrown: Thrown;
  /** The block that was begun last, and the note that it had then. */
  #height = 0;
  #note: string | undefined;
  /** The first outcomes that this note lists, and the one of all other commands of the block. */
  #listed = noneListed;
  #unlisted = isFirst;
  /** The record that the block is to have from now on. */
  #throws: Throws = [];
  #hasAccepted = false;

  constructor(ports: Ports, options: ReplayCheckOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#thrown = new Thrown(ports);
  }

  /** No block up to this height needs `skip`. */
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

  /** Throws `SynodError` `config` if the command throws although it first returned. The reverse is a warning. */
  check(place: number, { threw, value }: Outcome): void {
    const first = this.#listed.get(place) ?? this.#unlisted;
    if (threw) this.#takeThrow(place, first, value);
    else if (first.kind === 'threw') this.#takeMissingThrow(place, first.message);
  }

  /** Ends the block. Its record is stored with the next write, the note no later than the height that vouches for it. */
  end(): void {
    const height = this.#height;
    if (this.#hasAccepted) this.#options.onAccepted(height);
    const text = this.#throws.length > 0 ? JSON.stringify(this.#throws) : undefined;
    if (text !== this.#note) this.#ports.invoke({ type: 'note', height, text });
    if (height > this.#ports.context.log.applied) this.#ports.invoke({ type: 'applied', height });
  }

  /**
   * The state includes this block. If a crash has lost the record of its outcomes, they are noted as unknown. Otherwise a
   * later block would vouch for it, and a replay in full would take its throws for new ones.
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
    this.#thrown.log(height, error);
    switch (first.kind) {
      case 'isFirst':
        return this.#record(place, storedMessageOf(error));
      case 'threw':
        return this.#record(place, first.message);
      case 'unknown':
        // The throw may be the fault of this start. Recording it as the first outcome would lock out a corrected `apply`.
        this.#thrown.unverified(height, error);
        return this.#record(place, null);
      case 'returned': {
        const change = newThrowError(height, place, error);
        if (!this.#options.acceptsChanges) throw change;
        this.#thrown.changed(height, change, true);
        this.#hasAccepted = true;
        return this.#record(place, storedMessageOf(error));
      }
    }
  }

  /** That is no reason to refuse the start, because `apply` may have skipped a command that its durable state includes. */
  #takeMissingThrow(place: number, firstMessage: string): void {
    const { acceptsChanges } = this.#options;
    this.#thrown.changed(this.#height, missingThrowError(this.#height, place, firstMessage), acceptsChanges);
    if (acceptsChanges) this.#hasAccepted = true;
    // A later replay in full will throw again, so the record stays.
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
