import { invariant, type NodeId } from '@synod/kernel';
import { normalName } from '../account-names.js';
import type { LedgerResult } from '../protocol.js';
import type { AccountId, NewAccount } from '../transfer.js';
import type { SimulatedBank } from './simulated-bank.js';

/** How long a client waits before it asks the next server. */
const timeoutMs = 1500;

/** Clients that open accounts, and compare each answer with the audit's chain. */
export class AccountClients {
  readonly #bank: SimulatedBank;
  readonly #count: (answer: string) => void;
  /** The spellings in which clients have asked to open each account, keyed by the name's NFC form. */
  readonly #asked = new Map<string, Set<AccountId>>();
  #unanswered = 0;

  /** `count` is called with the kind of each answer. */
  constructor(bank: SimulatedBank, count: (answer: string) => void) {
    this.#bank = bank;
    this.#count = count;
  }

  get allAnswered(): boolean {
    return this.#unanswered === 0;
  }

  /** The accounts that clients have asked to open, spelled as in the chain. */
  get asked(): ReadonlySet<AccountId> {
    return new Set(Array.from(this.#asked.keys(), (name) => this.#bank.spelled(name)));
  }

  /** Whether the account exists or will exist. */
  expects(account: AccountId): boolean {
    return this.#asked.has(normalName(account)) || this.#bank.audit.homeOf(account) !== undefined;
  }

  /** Asks `server`, and then one server after the other, until one says which home the account has. */
  open(account: NewAccount, server: NodeId): void {
    const bank = this.#bank;
    const name = normalName(account.id);
    let isAnswered = false;
    const take = (result: LedgerResult): void => {
      if (result.type !== 'opened') return;
      const { id, home } = result.accounts[0]!;
      invariant(id === bank.spelled(name), `the opening of ${name} is answered with another account`);
      invariant(this.#asked.get(name)!.has(id), `${name} is opened in a spelling that nobody gave`);
      invariant(home === bank.audit.homeOf(id), `${id} is said to be open at ${home}`);
      this.#count(home === account.home ? 'opened' : 'exists');
      if (!isAnswered) this.#unanswered--;
      isAnswered = true;
    };
    const ask = (turn: number): void => {
      if (isAnswered) return;
      const next = bank.servers[turn % bank.servers.length]!;
      const isUsable = bank.isUp(next) && !bank.isLost(next);
      if (isUsable) bank.causes.invoke(next, { type: 'open', accounts: [account] }, take);
      bank.simulation.after(timeoutMs, () => ask(turn + 1));
    };
    this.#asked.set(name, (this.#asked.get(name) ?? new Set<AccountId>()).add(account.id));
    this.#unanswered++;
    ask(bank.servers.indexOf(server));
  }
}
