import type { AccountId, Transfer } from '../../transfer.js';
import { waitLimitMs, type PlayedLedger } from './played-cluster.js';

/**
 * Predicts which transfers need no consensus round, so that the next one can be sent without waiting. The
 * prediction assumes that no other client spends from these accounts. Only a block can credit an account, so until the
 * next block, an account can spend its last known balance minus the amounts passed to `spend` since.
 */
export class Funds {
  readonly #ledger: PlayedLedger;
  readonly #known = new Map<AccountId, { spendable: bigint; pending: number }>();

  constructor(ledger: PlayedLedger) {
    this.#ledger = ledger;
  }

  /** Fetches the account's balance unless it is known. */
  async look(account: AccountId): Promise<void> {
    if (this.#known.has(account)) return;
    const { spendable, pending } = await this.#ledger.balance(account, { timeoutMs: waitLimitMs });
    this.#known.set(account, { spendable, pending });
  }

  isKnown(account: AccountId): boolean {
    return this.#known.has(account);
  }

  /** Whether the transfer is certain to be executed locally. */
  covers({ from, amount }: Transfer): boolean {
    const funds = this.#known.get(from);
    return funds !== undefined && funds.pending === 0 && funds.spendable >= amount;
  }

  /** Whether the account has pending transfers, which a further transfer must not overtake. */
  hasPending(account: AccountId): boolean {
    return (this.#known.get(account)?.pending ?? 0) > 0;
  }

  spend({ from, amount }: Transfer): void {
    const funds = this.#known.get(from);
    if (funds) funds.spendable -= amount;
  }

  wait({ from }: Transfer): void {
    const funds = this.#known.get(from);
    if (funds) funds.pending++;
  }

  /** Discards the cached balances. Call this after a block was committed, which may have credited any account. */
  forget(): void {
    this.#known.clear();
  }
}
