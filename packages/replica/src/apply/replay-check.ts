import { SynodError } from '@synod/kernel';
import type { Ports } from '../ports/ports.js';
import type { Outcome } from './results.js';
import { messageOf, Thrown } from './thrown.js';

/** How many characters of an error's message are stored. */
const storedMessageLength = 200;

/**
 * The commands of one block for which `apply` threw, by their place in the block, with the message. Null: what it did
 * the first time is unknown. Stored as the block's note; a block without throws has none.
 */
type Throws = [place: number, message: string | null][];

/** Records which commands threw when they were first applied on this server, and holds a replay to that. */
export class ReplayCheck {
  readonly #ports: Ports;
  readonly #thrown: Thrown;
  readonly #acceptsChanges: boolean;
  readonly #onAccepted: (height: number) => void;
  readonly #skipped: number;
  #height = 0;
  #note: string | undefined;
  /** The first outcomes of the current block: `first` if it is no replay, `unknown` if none are on record. */
  #recorded: Map<number, string | null> | 'first' | 'unknown' = 'first';
  #throws: Throws = [];
  #hasAccepted = false;

  /**
   * @param skipped - No outcomes are on record up to this height.
   * @param onAccepted - Called before a new outcome of a block replaces the recorded one.
   */
  constructor(ports: Ports, acceptsChanges: boolean, skipped: number, onAccepted: (height: number) => void) {
    this.#onAccepted = onAccepted;
    this.#skipped = skipped;
    this.#ports = ports;
    this.#thrown = new Thrown(ports);
    this.#acceptsChanges = acceptsChanges;
  }

  /** No block up to this height needs `skip`. */
  get recordedUpTo(): number {
    return Math.max(this.#ports.context.log.applied, this.#skipped);
  }

  begin(height: number, isReplay: boolean): void {
    const { log } = this.#ports.context;
    this.#height = height;
    this.#throws = [];
    this.#hasAccepted = false;
    this.#note = isReplay ? log.note(height) : undefined;
    if (!isReplay) this.#recorded = 'first';
    else if (this.#note === undefined && (height > log.applied || height <= this.#skipped)) this.#recorded = 'unknown';
    else this.#recorded = new Map(JSON.parse(this.#note ?? '[]') as Throws);
  }

  /** Throws `SynodError` `config` if the command throws although it first returned. The reverse is a warning. */
  check(place: number, { threw, value }: Outcome): void {
    const [height, recorded] = [this.#height, this.#recorded];
    if (threw) this.#thrown.log(height, value);
    const first = recorded === 'first' ? undefined : recorded === 'unknown' ? null : recorded.get(place);
    // A throw may be the fault of this start. Recording it would lock out a corrected `apply`.
    if (first === null && threw) this.#thrown.unverified(height, value);
    if (first !== null && recorded !== 'first' && threw !== (first !== undefined)) {
      const error = changedOutcome(height, place, first, { threw, value });
      if (threw && !this.#acceptsChanges) throw error;
      this.#thrown.changed(height, error, this.#acceptsChanges);
      // `apply` may have skipped a command that a durable state includes. A later replay in full throws again.
      if (this.#acceptsChanges) this.#hasAccepted = true;
      else this.#throws.push([place, first!]);
    }
    if (threw) this.#throws.push([place, first === undefined ? messageOf(value).slice(0, storedMessageLength) : first]);
  }

  /** Ends the block. Its record is stored with the next write, the note no later than the height that vouches for it. */
  end(): void {
    const height = this.#height;
    if (this.#hasAccepted) this.#onAccepted(height);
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
    const unknown: Throws = Array.from({ length: commands }, (_, place) => [place, null]);
    this.#ports.invoke({ type: 'note', height, text: JSON.stringify(unknown) });
  }

  /** The places of the commands that are known to have thrown when a block was first applied. */
  firstThrows(height: number): readonly number[] {
    const isCurrent = height === this.#height;
    const throws = isCurrent ? this.#throws : (JSON.parse(this.#ports.context.log.note(height) ?? '[]') as Throws);
    return throws.filter(([, message]) => message !== null).map(([place]) => place);
  }
}

/** `first`: the message that the command first threw, if it did. */
function changedOutcome(height: number, place: number, first: string | undefined, now: Outcome): SynodError {
  const change = now.threw
    ? `returned when it was first applied, but threw on replay: ${messageOf(now.value)}`
    : `returned on replay, but threw when it was first applied: ${first}`;
  const advice = now.threw
    ? 'Correct `apply` and start again, or set `acceptChangedOutcomes` if the change is intended'
    : 'Unless `apply` skips what its state already includes, this state may now differ from that of other servers';
  return new SynodError('config', `apply: command ${place + 1} of the block at height ${height} ${change}. ${advice}`, {
    cause: now.threw ? now.value : undefined,
  });
}
