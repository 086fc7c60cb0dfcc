import type { AccountId, BalanceMap } from '@synod/ledger';

const maxBatch = 1000;

interface Batch {
  readonly accounts: Set<AccountId>;
  readonly answer: Promise<BalanceMap>;
}

/** Combines the lookups of accounts that begin at the same moment into few requests. */
export class AccountBatches {
  readonly #send: (accounts: readonly AccountId[]) => Promise<BalanceMap>;
  /** The batch that is not sent yet. */
  #open: Batch | undefined;
  readonly #inFlight = new Map<AccountId, Promise<BalanceMap>>();

  constructor(send: (accounts: readonly AccountId[]) => Promise<BalanceMap>) {
    this.#send = send;
  }

  /** Like `ask`, but it joins a request in flight. Callers that wait for one account then continue in their order. */
  join(account: AccountId): Promise<BalanceMap> {
    return this.#inFlight.get(account) ?? this.ask(account);
  }

  /** Returns the answer to a request that names the account and is sent after this call. */
  ask(account: AccountId): Promise<BalanceMap> {
    if (!this.#open || this.#open.accounts.size >= maxBatch) this.#open = this.#begin();
    this.#open.accounts.add(account);
    this.#inFlight.set(account, this.#open.answer);
    return this.#open.answer;
  }

  #begin(): Batch {
    const accounts = new Set<AccountId>();
    const answer = Promise.resolve()
      .then(() => {
        if (this.#open?.accounts === accounts) this.#open = undefined;
        return this.#send([...accounts]);
      })
      .finally(() => accounts.forEach((account) => this.#inFlight.delete(account)));
    return { accounts, answer };
  }
}
