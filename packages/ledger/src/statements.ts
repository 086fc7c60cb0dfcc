import { SynodError, type Effects, type OperationId, type Time } from '@synod/kernel';
import type { LedgerProtocol, LedgerResult, StatementCommand } from './protocol.js';
import { StatementIndex, type IndexContext } from './state/statement-index.js';

/** How long the index lags behind a new block while nobody waits, so that many small blocks share one write. */
const lagMs = 200;
/** The pause between two slices, in which the server does its other work. */
const pauseMs = 1;

interface Request {
  readonly id: OperationId;
  readonly command: StatementCommand;
  /** The height of the chain when it arrived, which its answer must cover. */
  readonly height: number;
}

/**
 * Answers requests for statements, and keeps their index up to date. The index is begun by the first request or the
 * first opened account, so that a ledger without either does not pay for it.
 */
export class Statements {
  readonly #context: IndexContext;
  readonly #index: StatementIndex;
  #requests: Request[] = [];
  #dueAt: Time = Number.POSITIVE_INFINITY;

  constructor(context: IndexContext) {
    this.#context = context;
    this.#index = new StatementIndex(context);
  }

  /** When `wake` has work to do; infinity if it has none. */
  get dueAt(): Time {
    return this.#dueAt;
  }

  ask(id: OperationId, command: StatementCommand, effects: Effects<LedgerProtocol>, now: Time): void {
    const request = { id, command, height: this.#context.consensus.height };
    if (this.#tryToAnswer(request, effects)) return;
    this.#requests.push(request);
    this.#dueAt = Math.min(this.#dueAt, now);
  }

  /** Must come first in its step, because it reads only what earlier steps stored. */
  wake(effects: Effects<LedgerProtocol>, now: Time): void {
    if (now < this.#dueAt) return;
    this.#requests = this.#requests.filter((request) => !this.#tryToAnswer(request, effects));
    if (this.#index.canAdvance) this.#index.advance(effects);
    this.#dueAt = this.#requests.length > 0 || this.#index.canAdvance ? now + pauseMs : Number.POSITIVE_INFINITY;
  }

  /** Called after every step, which may have added or filled in blocks. */
  update(now: Time): void {
    if (this.#dueAt !== Number.POSITIVE_INFINITY) return;
    const isBegun = this.#index.height > 0 || this.#context.accounts.openedCount > 0;
    if (isBegun && this.#index.canAdvance) this.#dueAt = now + lagMs;
  }

  #tryToAnswer(request: Request, effects: Effects<LedgerProtocol>): boolean {
    const isCovered = this.#index.height >= request.height;
    if (!isCovered && this.#index.canAdvance) return false;
    effects.answer(request.id, this.#answer(request.command, isCovered));
    return true;
  }

  /** Below a gap in the chain it answers only with full pages, so that no statement seems to end there. */
  #answer({ account, after, last, limit }: StatementCommand, isCovered: boolean): LedgerResult {
    const count = this.#index.count(account);
    const start = last === undefined ? after : Math.max(after, count - last);
    const more = start + limit < count;
    if (isCovered || (more && last === undefined)) {
      return { type: 'statement', movements: this.#index.read(account, start, limit), more };
    }
    const { self, consensus } = this.#context;
    const gap = `blocks ${consensus.missing?.from} to ${consensus.missing?.to}`;
    const message = `${self} caught up by a snapshot and is still fetching ${gap}, which the statement of ${account} needs: retry later`;
    return { type: 'error', error: new SynodError('not_ready', message) };
  }
}
