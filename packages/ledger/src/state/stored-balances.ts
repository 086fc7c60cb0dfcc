import type { Effects } from '@synod/kernel';
import type { Accounts } from './accounts.js';
import type { LedgerProtocol } from '../protocol.js';
import { ledgerKeys, type Balance, type BalancesRecord } from '../encoding/records.js';
import type { AccountId } from '../transfer.js';

/** Lists are folded when they hold so many balances for each account that there is, or so many in all. */
const mostPerAccount = 16;
const mostListed = 16_384;

/**
 * Committed balances on disk. What a block changes is one record, a list: a record for each balance would be two for each
 * transfer, on every server. Now and then the lists are folded into one record for each account that they name, in one write.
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

  /** In the order of their keys lists come after the records of accounts, and the later ones later. */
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
