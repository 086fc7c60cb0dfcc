import { SynodError, type Effects, type OperationId, type Time } from '@synod/kernel';
import type { LedgerProtocol, LedgerResult, StatementCommand, StatementPage } from './protocol.js';
import { StatementIndex, type IndexContext } from './state/statement-index.js';
import { Uncommitted } from './state/uncommitted.js';

/** How long the index lags behind a new block while nobody waits, so that many small blocks share one write. */
const lagMs = 200;
/** The pause between two slices, in which the server does its other work. */
const pauseMs = 1;

interface StatementContext extends IndexContext {
  readonly timeOfDay: () => number | undefined;
}

/** What a first page says about its statement as a whole. */
type Finality = Pick<StatementPage, 'final' | 'chainTime' | 'serverTime' | 'uncommitted'>;

interface Request {
  readonly id: OperationId;
  readonly command: StatementCommand;
  /** The height of the chain when it arrived, which its answer must cover. */
  readonly height: number;
  /** A majority has confirmed that no higher block was committed before the call. */
  readonly confirmed: boolean;
  /** As of that height, so that each executed payment is either in a block that the answer covers, or listed here. */
  readonly standing: Finality;
  /** Since it arrived, the index has agreed with the account's balance. */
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

  /** A later step answers, because this one may have indexed a slice that cannot be read yet. */
  ask(id: OperationId, command: StatementCommand, confirmed: boolean, now: Time): void {
    const { height } = this.#context.consensus;
    const standing = command.isLaterPage ? {} : this.#standingOf(command);
    this.#requests.push({ id, command, height, confirmed, standing, isChecked: false });
    this.#dueAt = Math.min(this.#dueAt, now);
  }

  /** Must come first in its step, because it reads only what earlier steps stored. */
  wake(effects: Effects<LedgerProtocol>, now: Time): void {
    if (now < this.#dueAt) return;
    if (this.#index.isOfEarlierRelease) this.#index.discard(effects);
    else this.#work(effects);
    this.#dueAt = this.#requests.length > 0 || this.#index.canAdvance ? now + pauseMs : Number.POSITIVE_INFINITY;
  }

  /** Called after every step, which may have added or filled in blocks. */
  update(now: Time): void {
    this.#uncommitted.update();
    if (this.#dueAt !== Number.POSITIVE_INFINITY) return;
    const isBegun = this.#index.height > 0 || this.#context.accounts.openedCount > 0;
    const isBehind = isBegun && this.#index.canAdvance;
    if (isBehind || this.#index.isOfEarlierRelease) this.#dueAt = now + lagMs;
  }

  /** Times never fall, so no block can join a period once a later one is committed. That needs no clock and no majority. */
  #standingOf({ account, until }: StatementCommand): Finality {
    const { consensus, timeOfDay } = this.#context;
    const chainTime = consensus.time;
    const final = until !== undefined && chainTime !== undefined && chainTime >= until;
    return { final, chainTime, serverTime: timeOfDay(), uncommitted: this.#uncommitted.of(account) };
  }

  #work(effects: Effects<LedgerProtocol>): void {
    // A discarded index can be read only in a later step.
    if (this.#check(effects) === 'discarded') return;
    this.#requests = this.#requests.filter((request) => !this.#tryToAnswer(request, effects));
    if (!this.#index.canAdvance) return;
    this.#index.advance(effects);
    // Under load, another block arrives before the next step. Only now does the index end where the balances do.
    this.#check(effects);
  }

  /** Compares a complete index with the balances, and begins it again if they disagree. */
  #check(effects: Effects<LedgerProtocol>): 'kept' | 'discarded' {
    if (!this.#index.isComplete) return 'kept';
    const wrong = this.#index.findDisagreement(this.#requests.map(({ command }) => command.account));
    for (const request of this.#requests) request.isChecked = wrong === undefined;
    if (wrong === undefined) return 'kept';
    this.#index.discardAsWrong(wrong, effects);
    return 'discarded';
  }

  #tryToAnswer(request: Request, effects: Effects<LedgerProtocol>): boolean {
    // Below a gap in the chain, the index can be neither continued nor checked.
    if (!request.isChecked && this.#index.canAdvance) return false;
    const isCovered = this.#index.height >= request.height;
    effects.answer(request.id, this.#answer(request, isCovered));
    return true;
  }

  /** Below a gap in the chain it answers only with full pages, so that no statement seems to end there. */
  #answer({ command, confirmed, standing }: Request, isCovered: boolean): LedgerResult {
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
      return { type: 'statement', movements, more, confirmed, openingBalance, undated, ...standing };
    }
    const { self, consensus } = this.#context;
    const gap = `blocks ${consensus.missing?.from} to ${consensus.missing?.to}`;
    const message = `${self} caught up by a snapshot and is still fetching ${gap}, which the statement of ${account} needs: retry later`;
    return { type: 'error', error: new SynodError('not_ready', message) };
  }

  /** Movements without a time precede the first block with one, so only an earlier bound may fall among them. */
  #undated({ account, since, until }: StatementCommand): number {
    const bound = since ?? until;
    const { firstTime = Number.POSITIVE_INFINITY } = this.#index;
    return bound === undefined || bound > firstTime ? 0 : this.#index.countBefore(account, 0);
  }
}
