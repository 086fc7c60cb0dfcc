import { invariant, type NodeId } from '@synod/kernel';
import type { LedgerResult, Movement } from '../protocol.js';
import type { AccountId, NewAccount } from '../transfer.js';
import type { SimulatedBank } from './simulated-bank.js';

/** How long a client waits before it asks the next server. */
const timeoutMs = 1500;
/** Not a multiple of the index's page size. */
const pageSize = 21;

/** Clients that open accounts and read statements, and compare each answer with the audit's chain. */
export class AccountClients {
  readonly #bank: SimulatedBank;
  readonly #count: (answer: string) => void;
  readonly #asked = new Set<AccountId>();
  #unanswered = 0;

  /** `count` is called with the kind of each answer. */
  constructor(bank: SimulatedBank, count: (answer: string) => void) {
    this.#bank = bank;
    this.#count = count;
  }

  get allAnswered(): boolean {
    return this.#unanswered === 0;
  }

  /** Whether the account exists or will exist. */
  expects(account: AccountId): boolean {
    return this.#asked.has(account) || this.#bank.audit.homeOf(account) !== undefined;
  }

  /** Asks `server`, and then one server after the other, until one says which home the account has. */
  open(account: NewAccount, server: NodeId): void {
    const bank = this.#bank;
    let isAnswered = false;
    const take = (result: LedgerResult): void => {
      if (result.type !== 'opened') return;
      const { home } = result.accounts[0]!;
      invariant(home === bank.audit.homeOf(account.id), `${account.id} is said to be open at ${home}`);
      this.#count(home === account.home ? 'opened' : 'exists');
      if (!isAnswered) this.#unanswered--;
      isAnswered = true;
    };
    const ask = (turn: number): void => {
      if (isAnswered) return;
      const next = bank.servers[turn % bank.servers.length]!;
      const isUsable = bank.isUp(next) && !bank.isLost(next);
      if (isUsable) bank.simulation.invoke(bank.nodeOf(next), { type: 'open', accounts: [account] }, take);
      bank.simulation.after(timeoutMs, () => ask(turn + 1));
    };
    this.#asked.add(account.id);
    this.#unanswered++;
    ask(bank.servers.indexOf(server));
  }

  /** Reads a whole statement while the run goes on. Returns whether the account exists and its home is up. */
  read(account: AccountId): boolean {
    const bank = this.#bank;
    const home = bank.audit.homeOf(account);
    if (home === undefined || !bank.isUp(home) || bank.isLost(home)) return false;
    const node = bank.nodeOf(home);
    let height = 0;
    bank.simulation.invoke(node, { type: 'status' }, (result) => {
      if (result.type === 'status') ({ height } = result.status);
    });
    bank.simulation.invoke(node, { type: 'statement', account, after: 0, limit: 10_000 }, (result) => {
      const isDenied = result.type === 'error' && result.error.code === 'unknown_account';
      invariant(!isDenied, `${home} denies ${account}, which a block had opened before`);
      if (result.type !== 'statement') return;
      this.#check(account, result.movements, height);
      this.#count('statement');
    });
    return true;
  }

  /** Reads the statement of every account that was to be opened, page by page. The servers must be at rest. */
  readAll(): void {
    for (const account of this.#asked) {
      const home = this.#bank.home(account);
      if (this.#bank.isLost(home)) continue;
      const { height } = this.#bank.ask(home, { type: 'status' }, 'status').status;
      const movements: Movement[] = [];
      for (let more = true; more;) {
        const command = { type: 'statement', account, after: movements.length, limit: pageSize } as const;
        const page = this.#bank.ask(home, command, 'statement');
        movements.push(...page.movements);
        ({ more } = page);
      }
      this.#check(account, movements, height);
    }
  }

  /** The movements must be a prefix of the account's history that covers the blocks up to `height`. */
  #check(account: AccountId, movements: readonly Movement[], height: number): void {
    let balance = this.#bank.accounts.find(({ id }) => id === account)?.initial ?? 0n;
    let number = 0;
    for (const block of this.#bank.audit.chain) {
      for (const { value } of block.entries) {
        if (value.opensAt !== undefined || (value.from !== account && value.to !== account)) continue;
        const [other, amount] = value.from === account ? [value.to, -value.amount] : [value.from, value.amount];
        balance += amount;
        const found = movements[number++];
        if (!found && block.height > height) return;
        const shown = found && [
          found.number,
          found.height,
          found.id,
          found.other,
          found.amount,
          found.balance,
          found.memo,
        ];
        const correct = [number, block.height, value.id, other, amount, balance, value.memo].join();
        invariant(shown?.join() === correct, `the statement of ${account} has ${shown?.join()} in place of ${correct}`);
      }
    }
    invariant(movements.length === number, `the statement of ${account} has movements that no block holds`);
  }
}
