import type { Consensus } from '@synod/paxos';
import type { UncommittedPayments } from '../protocol.js';
import type { AccountId, Transfer } from '../transfer.js';
import type { Accounts } from './accounts.js';

const mostListed = 1000;

/** The entries of the local log above `sequence` were executed after a block with this time was committed. */
interface Mark {
  readonly sequence: number;
  time: number;
}

/**
 * Finds the payments of an account that are in no block yet, so that a statement can warn of them. Such payments have
 * no time of their own, so this class remembers the time of a block that was committed before each. That needs no clock
 * and no write. After a restart, this time is unknown for the entries that were already in the log.
 */
export class Uncommitted {
  readonly #accounts: Accounts;
  readonly #consensus: Consensus<Transfer>;
  /**
   * The marks, ordered by sequence number. Whenever the chain's time changes, `update` drops those that no entry of the
   * local log needs, so they do not pile up.
   */
  #marks: Mark[] = [];

  constructor(accounts: Accounts, consensus: Consensus<Transfer>) {
    this.#accounts = accounts;
    this.#consensus = consensus;
  }

  /** Notes the time of the last block, and drops obsolete marks. Call this after recovery, and after every step. */
  update(): void {
    const { time, log } = this.#consensus;
    const last = this.#marks.at(-1);
    if (time === undefined || time === last?.time) return;
    if (last?.sequence === log.lastSequence) last.time = time;
    else this.#marks.push({ sequence: log.lastSequence, time });
    const lastCommitted = log.lastSequence - log.length;
    const firstNeeded = this.#marks.findLastIndex(({ sequence }) => sequence <= lastCommitted);
    if (firstNeeded > 0) this.#marks = this.#marks.slice(firstNeeded);
  }

  /** Returns the account's payments that are in no block, or undefined if it has none. This server must be its home. */
  of(account: AccountId): UncommittedPayments | undefined {
    const amount = this.#accounts.committed(account) - this.#accounts.spendable(account);
    if (amount === 0n) return undefined;
    const transfers: Transfer[] = [];
    let oldest = 0;
    let unlisted = amount;
    for (const { sequence, value } of this.#consensus.log.entries()) {
      if (value.from !== account || value.opensAt !== undefined) continue;
      if (transfers.length === 0) oldest = sequence;
      transfers.push(value);
      unlisted -= value.amount;
      if (unlisted === 0n || transfers.length === mostListed) break;
    }
    const executedAfter = this.#marks.findLast(({ sequence }) => sequence < oldest)?.time;
    return { transfers, amount, executedAfter };
  }
}
