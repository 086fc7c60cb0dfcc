import { SynodError, type Effects, type OperationId, type Time } from '@synod/kernel';
import type { LedgerProtocol, LedgerResult, StatementCommand, StatementPage } from './protocol.js';
import { StatementIndex, type IndexContext } from './state/statement-index.js';
import { Uncommitted } from './state/uncommitted.js';

/** How long the index lags behind a new block while nobody waits, so that many small blocks share one write. */
const lagMs = 200;
/** The pause between two batches of indexing, in which the server does its other work. */
const pauseMs = 1;

interface StatementContext extends IndexContext {
  readonly timeOfDay: () => number | undefined;
}

/** The fields that only the first page carries, because they describe the statement as a whole. */
type Finality = Pick<StatementPage, 'final' | 'chainTime' | 'serverTime' | 'uncommitted'>;

interface Request {
  readonly id: OperationId;
  readonly command: StatementCommand;
  /**
   * The committed height when the request was queued, after any wait for a majority. The answer must cover the blocks
   * up to this height.
   */
  readonly height: number;
  /** A majority has confirmed that no higher block was committed before the call. */
  readonly confirmed: boolean;
  /**
   * The fields for the first page, captured together with `height`. So each payment executed by then is either in a
   * block that the answer covers, or counted here as uncommitted.
   */
  readonly finality: Finality;
  /** Whether the index has been found to agree with the account's balance since the request arrived. */
  isChecked: boolean;
}

/**
 * Answers requests for statements, and keeps their index up to date. The index is begun by the first request or the
 * first opened account, so that a ledger without either does not pay for it.
 */
export class Statements {
  readonly #context: StatementContext;
  readonly #index: StatementIndex;
  readonly #uncommitted: Uncommitted;
  #requests: Request[] = [];
  #dueAt: Time = Number.POSITIVE_INFINITY;

  constructor(context: StatementContext) {
    this.#context = context;
    this.#index = new StatementIndex(context);
    this.#uncommitted = new Uncommitted(context.accounts, context.consensus);
  }

  recovered(): void {
    this.#uncommitted.update();
  }

  /** When `wake` has work to do; infinity if it has none. */
  get dueAt(): Time {
    return this.#dueAt;
  }

  /**
   * Queues a request for a page. A later step answers it, because this step may have written index pages that the store
   * does not show yet.
   */
  ask(id: OperationId, command: StatementCommand, confirmed: boolean, now: Time): void {
    const { height } = this.#context.consensus;
    const finality = command.isLaterPage ? {} : this.#finalityOf(command);
    this.#requests.push({ id, command, height, confirmed, finality, isChecked: false });
    this.#dueAt = Math.min(this.#dueAt, now);
  }

  /**
   * Extends the index and answers requests, if that is due. Call this first in its step, because the index can read
   * only what earlier steps have stored.
   */
  wake(effects: Effects<LedgerProtocol>, now: Time): void {
    if (now < this.#dueAt) return;
    if (this.#index.isOfEarlierRelease) this.#index.discard(effects);
    else this.#work(effects);
    this.#dueAt = this.#requests.length > 0 || this.#index.canAdvance ? now + pauseMs : Number.POSITIVE_INFINITY;
  }

  /**
   * Schedules indexing if the index is in use and can advance, or must be discarded because an earlier release wrote
   * it. Called at the end of every step, since any step may store blocks.
   */
  update(now: Time): void {
    this.#uncommitted.update();
    if (this.#dueAt !== Number.POSITIVE_INFINITY) return;
    const isBegun = this.#index.height > 0 || this.#context.accounts.openedCount > 0;
    const isBehind = isBegun && this.#index.canAdvance;
    if (isBehind || this.#index.isOfEarlierRelease) this.#dueAt = now + lagMs;
  }

  /**
   * Computes the fields of a first page. A period is final once a committed block is dated at or after its end: the
   * times of blocks never decrease, so no later block can fall into the period. That test needs no clock and no
   * majority.
   */
  #finalityOf({ account, until }: StatementCommand): Finality {
    const { consensus, timeOfDay } = this.#context;
    const chainTime = consensus.time;
    const final = until !== undefined && chainTime !== undefined && chainTime >= until;
    return { final, chainTime, serverTime: timeOfDay(), uncommitted: this.#uncommitted.of(account) };
  }

  #work(effects: Effects<LedgerProtocol>): void {
    // Stop if the index was just discarded. Reads do not see this step's writes, so it is rebuilt from the next step.
    if (this.#check(effects) === 'discarded') return;
    this.#requests = this.#requests.filter((request) => !this.#tryToAnswer(request, effects));
    if (!this.#index.canAdvance) return;
    this.#index.advance(effects);
    // Check again at once. Under load another block arrives before the next step, so this may be the only moment at
    // which the index and the balances are at the same height.
    this.#check(effects);
  }

  /** If the index covers the whole chain, compares it with the balances, and discards it if they disagree. */
  #check(effects: Effects<LedgerProtocol>): 'kept' | 'discarded' {
    if (!this.#index.isComplete) return 'kept';
    const wrong = this.#index.findDisagreement(this.#requests.map(({ command }) => command.account));
    for (const request of this.#requests) request.isChecked = wrong === undefined;
    if (wrong === undefined) return 'kept';
    this.#index.discardAsWrong(wrong, effects);
    return 'discarded';
  }

  #tryToAnswer(request: Request, effects: Effects<LedgerProtocol>): boolean {
    // Wait until the index is checked, unless it is stuck at blocks that a snapshot skipped, where no check is
    // possible.
    if (!request.isChecked && this.#index.canAdvance) return false;
    const isCovered = this.#index.height >= request.height;
    effects.answer(request.id, this.#answer(request, isCovered));
    return true;
  }

  /**
   * Builds the requested page. `isCovered` is false if the index is stuck at blocks that a snapshot skipped. A page is
   * then returned only if further indexed movements follow it, so that the client cannot take the gap for the end.
   */
  #answer({ command, confirmed, finality }: Request, isCovered: boolean): LedgerResult {
    const { account, after, last, limit, since, until } = command;
    const index = this.#index;
    const end = until === undefined ? index.count(account) : index.countBefore(account, until);
    const beforePeriod = since === undefined ? 0 : index.countBefore(account, since);
    const beforeLast = last === undefined ? 0 : end - last;
    const start = Math.min(end, Math.max(after, beforePeriod, beforeLast));
    const more = start + limit < end;
    if (isCovered || (more && last === undefined)) {
      const movements = index.read(account, start, Math.min(limit, end - start));
      const openingBalance = index.balanceAfter(account, start);
      const undated = this.#undated(command);
      return { type: 'statement', movements, more, confirmed, openingBalance, undated, ...finality };
    }
    const { self, consensus } = this.#context;
    const gap = `blocks ${consensus.missing?.from} to ${consensus.missing?.to}`;
    const message = `${self} caught up by a snapshot and is still fetching ${gap}, which the statement of ${account} needs: retry later`;
    return { type: 'error', error: new SynodError('not_ready', message) };
  }

  /**
   * Counts the movements without a time that may lie on either side of the period's first bound. They all precede the
   * first dated block, so there is no doubt if the bound is later than that block.
   */
  #undated({ account, since, until }: StatementCommand): number {
    const bound = since ?? until;
    const { firstTime = Number.POSITIVE_INFINITY } = this.#index;
    return bound === undefined || bound > firstTime ? 0 : this.#index.countBefore(account, 0);
  }
}
