import { compareNatural, invariant, SynodError, stringInterner, type NodeId } from '@synod/kernel';
import { normalName } from '../account-names.js';
import type { LedgerBlock } from '../protocol.js';
import type { Balance } from '../encoding/records.js';
import { openingOf, type AccountId, type LoggedTransfer, type NewAccount, type Transfer } from '../transfer.js';

/** One account as the configuration names it. */
export interface Account {
  readonly id: AccountId;
  /** The only server that executes its outgoing transfers. */
  readonly home: NodeId;
  readonly initial: bigint;
}

/** The accounts of one home, and their sums. */
interface HomeAccounts {
  /** The configured ones, then the opened ones. */
  readonly accounts: Holding[];
  configured: number;
  committed: bigint;
  outgoing: bigint;
}

/** An account, and what moves with its transfers. */
interface Holding extends Account {
  committed: bigint;
  /** What has left in transfers that no block holds yet. */
  outgoing: bigint;
  /** The height of the last block that named it; 0: none has since the start. */
  changedAt: number;
  readonly ofHome: HomeAccounts;
}

/**
 * The balances as one server knows them. Committed: initial plus the blocks of the chain. Spendable, for the accounts
 * of which it is the home: committed less what has left in transfers that no block holds yet, those not durable yet
 * included, or two of them could spend the same money.
 */
export class Accounts {
  /** The sum of all balances: no transfer changes it. */
  readonly total: bigint;
  readonly #holdings = new Map<AccountId, Holding>();
  /** The accounts whose names are not in the normal spelling, by that spelling. Few ledgers have any. */
  readonly #irregular = new Map<AccountId, Holding>();
  /** The configured accounts, then the others in the order of their opening, which is the same on every server. */
  readonly #listed: Holding[] = [];
  /** The same in natural order. It lags behind until `all` is called. */
  #sorted: Holding[] = [];
  readonly #homes = new Map<NodeId, HomeAccounts>();
  readonly #configured: number;
  /** What the disk calls an account, and is none here. */
  #strange: AccountId | undefined;

  constructor(accounts: readonly Account[]) {
    for (const account of accounts.toSorted(byName)) this.#add(account).configured++;
    this.#configured = accounts.length;
    this.total = sumOf(accounts.map(({ initial }) => initial));
  }

  get size(): number {
    return this.#holdings.size;
  }

  /** How many accounts were opened, as opposed to configured. */
  get openedCount(): number {
    return this.#listed.length - this.#configured;
  }

  /** The opened accounts in the order of their opening, without the first `after`. */
  opened(after = 0): NewAccount[] {
    return this.#listed.slice(this.#configured + after).map(({ id, home }) => ({ id, home }));
  }

  /** Adds an account with a balance of 0. Does nothing if the name is taken, because the first opening wins. */
  open({ id, home }: NewAccount): void {
    if (!this.#holdings.has(id)) this.#add({ id, home, initial: 0n });
  }

  /** What the disk holds of an account: its balance, a transfer in the log, or one that waits. */
  recover(account: AccountId, { committed, outgoing = 0n }: { committed?: bigint; outgoing?: bigint }): void {
    const holding = this.#holdings.get(account);
    if (!holding) {
      this.#strange = account;
      return;
    }
    holding.ofHome.committed += (committed ?? holding.committed) - holding.committed;
    holding.ofHome.outgoing += outgoing;
    holding.committed = committed ?? holding.committed;
    holding.outgoing += outgoing;
  }

  /** Everything is recovered. Throws `SynodError` `config` if the disk was written with other accounts. */
  recovered(): void {
    const refuse = (why: string) =>
      new SynodError('config', `accounts: ${why}: this disk was written with different accounts`);
    if (this.#strange !== undefined) throw refuse(`${this.#strange} is on disk but not in the configuration`);
    const sum = sumOf([...this.balances().values()]);
    if (sum !== this.total) throw refuse(`the balances on disk add up to ${sum}, the configured ones to ${this.total}`);
  }

  /** The committed balance of every account. */
  balances(): ReadonlyMap<AccountId, bigint> {
    return new Map(Array.from(this.#holdings, ([id, { committed }]) => [id, committed]));
  }

  /** In natural order. */
  all(): Iterable<Account> {
    if (this.#sorted.length < this.size) {
      this.#sorted = this.#sorted.concat(this.#listed.slice(this.#sorted.length)).sort(byName);
    }
    return this.#sorted;
  }

  /** Up to `limit` accounts after the first `after`: the configured ones come first, then the opened ones. */
  page(after: number, limit: number): readonly Account[] {
    return this.#listed.slice(after, after + limit);
  }

  /** The configured accounts of a home and the first `mostOpened` others, with the sums over all of its accounts. */
  ofHome(
    home: NodeId,
    mostOpened: number,
  ): { listed: readonly Account[]; accounts: number; committed: bigint; spendable: bigint } {
    const { accounts, configured, committed, outgoing } = this.#home(home);
    const listed = accounts.slice(0, configured + mostOpened);
    return { listed, accounts: accounts.length, committed, spendable: committed - outgoing };
  }

  get(account: AccountId): Account | undefined {
    return this.#holdings.get(account);
  }

  /**
   * The account that a caller means: the one of exactly this name, or else one whose name differs only in its Unicode
   * form. Never for the entries of a block, which name their accounts exactly.
   */
  find(name: string): Account | undefined {
    const exact = this.#holdings.get(name);
    if (exact) return exact;
    const normal = normalName(name);
    return this.#holdings.get(normal) ?? this.#irregular.get(normal);
  }

  /**
   * The entries for a new block. An opening of a name that is taken in another Unicode form gets the spelling that came
   * first, and so opens nothing in any release. Two servers can log such openings without knowing of each other.
   */
  withoutSecondSpellings(entries: readonly LoggedTransfer[]): readonly LoggedTransfer[] {
    const openedHere = new Map<string, AccountId>();
    return entries.map((entry) => {
      const { from: name, opensAt: home } = entry.value;
      if (home === undefined) return entry;
      const first = this.find(name)?.id ?? openedHere.get(normalName(name));
      if (first === undefined) openedHere.set(normalName(name), name);
      const isSecondSpelling = first !== undefined && first !== name;
      return isSecondSpelling ? { ...entry, value: openingOf({ id: first, home }) } : entry;
    });
  }

  /** The same transfer between the accounts as they are known here: to rest in memory it needs no names of its own. */
  named({ id, from, to, amount, memo }: Transfer): Transfer {
    const transfer = { id, from: this.#holding(from).id, to: this.#holding(to).id, amount };
    return memo ? { ...transfer, memo } : transfer;
  }

  committed(account: AccountId): bigint {
    return this.#holding(account).committed;
  }

  spendable(account: AccountId): bigint {
    const { committed, outgoing } = this.#holding(account);
    return committed - outgoing;
  }

  covers({ from, amount }: Transfer): boolean {
    return this.spendable(from) >= amount;
  }

  /** The transfer stands in the local log: its money is gone from the sender, and reaches nobody before its block. */
  reserve({ from, amount }: Transfer): void {
    this.#holding(from).outgoing += amount;
    this.#holding(from).ofHome.outgoing += amount;
  }

  /**
   * Takes over the committed balances of another server that is further; `own`: what left the local log with them.
   * Returns the balances that changed.
   */
  adopt(balances: ReadonlyMap<AccountId, bigint>, own: readonly LoggedTransfer[]): Balance[] {
    const sum = sumOf([...balances.values()]);
    const isOurs = balances.size === this.#holdings.size && [...balances.keys()].every((id) => this.#holdings.has(id));
    invariant(
      isOurs && sum === this.total,
      `a snapshot holds ${sum} in ${balances.size} accounts, not our ${this.total}`,
    );
    // An opening reserves nothing, and its spelling names no account if another one has won.
    const transfers = own.filter(({ value }) => value.opensAt === undefined);
    for (const { value } of transfers) this.#holding(value.from).outgoing -= value.amount;
    for (const { value } of transfers) this.#holding(value.from).ofHome.outgoing -= value.amount;
    const changed: Balance[] = [];
    for (const holding of this.#holdings.values()) {
      const { id, committed, outgoing } = holding;
      holding.committed = balances.get(id)!;
      holding.ofHome.committed += holding.committed - committed;
      if (holding.committed !== committed) changed.push(balanceOf(holding));
      invariant(outgoing <= holding.committed, `a snapshot leaves ${id} less than its log has spent`);
    }
    return changed;
  }

  /**
   * Applies a committed block; `self`'s own transfers leave the reserve, where they stood in it. Returns the balances that
   * changed. This runs for every transfer on every server: each of its two accounts is looked up once.
   */
  apply({ height, entries }: LedgerBlock, self: NodeId | undefined): Balance[] {
    const changed: Holding[] = [];
    for (const { owner, value } of entries) {
      const { from, to, amount, opensAt } = value;
      if (opensAt !== undefined) {
        this.open({ id: from, home: opensAt });
        continue;
      }
      const sender = this.#holdings.get(from);
      const receiver = this.#holdings.get(to);
      invariant(sender?.home === owner, () => `block ${height} lets ${owner} spend ${from}'s money`);
      invariant(receiver, () => `block ${height} pays an unknown account`);
      sender.committed -= amount;
      invariant(sender.committed >= 0n, () => `block ${height} overdraws ${from} by ${-sender.committed}`);
      receiver.committed += amount;
      if (owner === self) sender.outgoing -= amount;
      if (owner === self) sender.ofHome.outgoing -= amount;
      sender.ofHome.committed -= amount;
      receiver.ofHome.committed += amount;
      if (sender.changedAt !== height) changed.push(sender);
      if (receiver.changedAt !== height) changed.push(receiver);
      sender.changedAt = receiver.changedAt = height;
    }
    return changed.map(balanceOf);
  }

  #add(account: Account): HomeAccounts {
    const ofHome = this.#home(account.home);
    const holding = newHolding(account, ofHome);
    this.#holdings.set(holding.id, holding);
    const normal = normalName(holding.id);
    if (normal !== holding.id && !this.#irregular.has(normal)) this.#irregular.set(normal, holding);
    this.#listed.push(holding);
    ofHome.accounts.push(holding);
    ofHome.committed += account.initial;
    return ofHome;
  }

  #home(home: NodeId): HomeAccounts {
    let found = this.#homes.get(home);
    if (!found) this.#homes.set(home, (found = { accounts: [], configured: 0, committed: 0n, outgoing: 0n }));
    return found;
  }

  #holding(account: AccountId): Holding {
    const holding = this.#holdings.get(account);
    invariant(holding, () => `${account} is an account`);
    return holding;
  }
}

/** Its names are the very strings that are read from the wire: these are compared without a look into them. */
function newHolding({ id, home, initial }: Account, ofHome: HomeAccounts): Holding {
  return {
    id: stringInterner.of(id),
    home: stringInterner.of(home),
    initial,
    committed: initial,
    outgoing: 0n,
    changedAt: 0,
    ofHome,
  };
}

function byName(a: Account, b: Account): number {
  return compareNatural(a.id, b.id);
}

function balanceOf({ id, committed }: Holding): Balance {
  return { account: id, balance: committed };
}

function sumOf(balances: readonly bigint[]): bigint {
  return balances.reduce((sum, balance) => sum + balance, 0n);
}
