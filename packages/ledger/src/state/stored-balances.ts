import type { Effects } from '@synod/kernel';
import type { Accounts } from './accounts.js';
import type { LedgerProtocol } from '../protocol.js';
import { ledgerKeys, type Balance, type BalancesRecord } from '../encoding/records.js';
import type { AccountId } from '../transfer.js';

/**
 * The stored lists of changed balances are merged into one record per account once they hold more than `mostPerAccount`
 * balances per existing account, or more than `mostListed` in all.
 */
const mostPerAccount = 16;
const mostListed = 16_384;

/**
 * Stores the committed balances. All balances that a block changes are written as one record, a *list*, because a
 * record per balance would cost every server up to two records per transfer. When the lists grow too long, one atomic
 * write *folds* them: it stores a record for each account that they name, and deletes the lists.
 */
export class StoredBalances {
  readonly #accounts: Accounts;
  /** The accounts in the stored lists, once for each occurrence. */
  #listed: AccountId[] = [];
  #lists = 0;

  constructor(accounts: Accounts) {
    this.#accounts = accounts;
  }

  get #mostListed(): number {
    return Math.min(mostListed, mostPerAccount * this.#accounts.size);
  }

  /**
   * Restores one list of balances. Records are restored in key order: first those of single accounts, then the lists
   * from the oldest to the newest. So each account ends up with its latest balance.
   */
  recover({ balances }: BalancesRecord): void {
    this.#lists++;
    for (const { account, balance } of balances) {
      this.#accounts.recover(account, { committed: balance });
      this.#listed.push(account);
    }
  }

  store(balances: readonly Balance[], effects: Effects<LedgerProtocol>): void {
    if (balances.length === 0) return;
    for (const { account } of balances) this.#listed.push(account);
    if (this.#listed.length > this.#mostListed) return this.#fold(effects);
    effects.put(ledgerKeys.balances(this.#lists++), { kind: 'balances', balances });
  }

  #fold(effects: Effects<LedgerProtocol>): void {
    for (const account of new Set(this.#listed)) {
      const balance = this.#accounts.committed(account);
      effects.put(ledgerKeys.account(account), { kind: 'account', account, balance });
    }
    this.#listed = [];
    while (this.#lists > 0) effects.put(ledgerKeys.balances(--this.#lists), undefined);
  }
}
