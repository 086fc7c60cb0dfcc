// Keeps the balances, and ensures that no money is spent twice. Each account has one *home*, the only server that may
// debit it. The home executes a transfer without asking its peers, and keeps it in its local log until a block commits
// it. That is safe because a debit counts at once (`reserve`), while a credit counts only with its block (`apply`).
//
// Say that an account at S1 has 100, and pays 70 to an account at S2. S1 has only 30 left to spend from then on, and S2
// cannot spend the 70 before the block. If S1 loses its log with its disk, no other server has relied on that payment.
import { compareNatural, invariant, SynodError, stringInterner, type NodeId } from '@synod/kernel';
import { normalName } from '../account-names.js';
import type { LedgerBlock } from '../protocol.js';
import type { Balance } from '../encoding/records.js';
import { openingOf, type AccountId, type LoggedTransfer, type NewAccount, type Transfer } from '../transfer.js';

/** One account as the configuration names it. */
export interface Account {
  readonly id: AccountId;
  /** The only server that executes this account's outgoing transfers. */
  readonly home: NodeId;
  readonly initial: bigint;
}

/** The accounts of one home server, and the sums of their balances. */
interface HomeAccounts {
  /** The accounts from the configuration, followed by those that blocks have opened. */
  readonly accounts: Holding[];
  configured: number;
  committed: bigint;
  outgoing: bigint;
}

/** An account with its current balance. */
interface Holding extends Account {
  committed: bigint;
  /** The sum of the account's payments that are in this server's local log, and in no block yet. */
  outgoing: bigint;
  /**
   * The height of the last block that debited or credited the account; 0 if this process has applied no such block.
   * Snapshots do not count.
   */
  changedAt: number;
  readonly ofHome: HomeAccounts;
}

/**
 * The balances as one server knows them.
 *
 * - The *committed* balance is the initial balance, changed by all transfers in committed blocks.
 * - The *spendable* balance is the committed one minus the account's payments in this server's local log. A payment
 *   counts even before it is durable, because otherwise two payments could spend the same money.
 */
export class Accounts {
  /** The sum of all balances: no transfer changes it. */
  readonly total: bigint;
  readonly #holdings = new Map<AccountId, Holding>();
  /** The accounts whose names are not in Unicode NFC, keyed by the NFC form of the name. Few ledgers have any. */
  readonly #irregular = new Map<AccountId, Holding>();
  /** The configured accounts, then the others in the order of their opening, which is the same on every server. */
  readonly #listed: Holding[] = [];
  /** The accounts of `#listed`, sorted by name. New accounts are added only when `all` is called. */
  #sorted: Holding[] = [];
  readonly #homes = new Map<NodeId, HomeAccounts>();
  readonly #configured: number;
  /**
   * An account that a stored record names, but that is neither configured nor opened by a block. This happens if the
   * disk was written with another configuration, and makes `recovered` refuse the start.
   */
  #unknownOnDisk: AccountId | undefined;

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

  /**
   * Restores one stored fact about an account at the start: its `committed` balance, or the `outgoing` amount of a
   * transfer in the local log. With neither, as for a pending transfer, the call only checks that the account exists.
   */
  recover(account: AccountId, { committed, outgoing = 0n }: { committed?: bigint; outgoing?: bigint }): void {
    const holding = this.#holdings.get(account);
    if (!holding) {
      this.#unknownOnDisk = account;
      return;
    }
    holding.ofHome.committed += (committed ?? holding.committed) - holding.committed;
    holding.ofHome.outgoing += outgoing;
    holding.committed = committed ?? holding.committed;
    holding.outgoing += outgoing;
  }

  /**
   * Checks the accounts after the last stored record has been restored. Throws `SynodError` `config` if the disk names
   * an unknown account, or if the balances do not add up to the configured total.
   */
  recovered(): void {
    const refuse = (why: string) =>
      new SynodError('config', `accounts: ${why}: this disk was written with different accounts`);
    if (this.#unknownOnDisk !== undefined)
      throw refuse(`${this.#unknownOnDisk} is on disk but not in the configuration`);
    const sum = sumOf([...this.balances().values()]);
    if (sum !== this.total) throw refuse(`the balances on disk add up to ${sum}, the configured ones to ${this.total}`);
  }

  /** The committed balance of every account. */
  balances(): ReadonlyMap<AccountId, bigint> {
    return new Map(Array.from(this.#holdings, ([id, { committed }]) => [id, committed]));
  }

  /** Returns all accounts, sorted by name in natural order (S2 before S10). */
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

  /**
   * Lists a home's configured accounts and the first `mostOpened` of its opened ones. The count and the sums in the
   * result cover all of the home's accounts, listed or not.
   */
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
   * Finds the account that a caller means: the one of exactly this name, or else one whose name differs only in its
   * Unicode form. Do not use this to apply a block, whose entries name their accounts exactly.
   */
  find(name: string): Account | undefined {
    const exact = this.#holdings.get(name);
    if (exact) return exact;
    const normal = normalName(name);
    return this.#holdings.get(normal) ?? this.#irregular.get(normal);
  }

  /**
   * Rewrites the entries of a block that this server is about to propose, so that two Unicode forms of one name do not
   * open two accounts. Say that S1 logs the opening of `café` in composed form while S2 logs it in decomposed form. The
   * later entry gets the earlier spelling. That makes it a repeated opening, which has no effect in any release.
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

  /**
   * Copies a transfer, using the name strings that the accounts already hold. A transfer can stay in memory for a long
   * time, and sharing the strings saves space.
   */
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

  /**
   * Deducts a transfer that enters the local log from the sender's spendable balance. The receiver is credited only
   * when a block commits the transfer.
   */
  reserve({ from, amount }: Transfer): void {
    this.#holding(from).outgoing += amount;
    this.#holding(from).ofHome.outgoing += amount;
  }

  /**
   * Replaces the committed balances with those of a peer's snapshot, and returns the balances that changed. `own` lists
   * the entries of the local log that the snapshot already includes, whose amounts must not stay reserved.
   */
  adopt(balances: ReadonlyMap<AccountId, bigint>, own: readonly LoggedTransfer[]): Balance[] {
    const sum = sumOf([...balances.values()]);
    const isOurs = balances.size === this.#holdings.size && [...balances.keys()].every((id) => this.#holdings.has(id));
    invariant(
      isOurs && sum === this.total,
      `a snapshot holds ${sum} in ${balances.size} accounts, not our ${this.total}`,
    );
    // Skip openings: they reserve no money, and their name may be unknown if another Unicode form was opened first.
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
   * Applies a committed block, and returns the balances of the accounts that it debits or credits. The amounts that
   * `self` had reserved for its own transfers are released. `self` is undefined while a replacement reads its
   * predecessor's transfers, for which it has reserved nothing.
   *
   * The loop runs for every transfer on every server, so it looks up each of the two accounts only once.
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

/**
 * Creates the state of an account. Its names are interned, like the names in decoded messages, so that comparing equal
 * names needs only a comparison of pointers.
 */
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
