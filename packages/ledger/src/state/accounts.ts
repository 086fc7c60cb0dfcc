import { compareNatural, invariant, SynodError, stringInterner, type NodeId } from '@synod/kernel';
import type { LedgerBlock } from '../protocol.js';
import type { Balance } from '../encoding/records.js';
import type { AccountId, LoggedTransfer, Transfer } from '../transfer.js';

/** One account as the configuration names it. */
export interface Account {
  readonly id: AccountId;
  /** The only server that executes its outgoing transfers. */
  readonly home: NodeId;
  readonly initial: bigint;
}

/** An account, and what moves with its transfers. */
interface Holding extends Account {
  committed: bigint;
  /** What has left in transfers that no block holds yet. */
  outgoing: bigint;
  /** The height of the last block that named it; 0: none has since the start. */
  changedAt: number;
}

/**
 * The balances as one server knows them. Committed: initial plus the blocks of the chain. Spendable, for the accounts
 * of which it is the home: committed less what has left in transfers that no block holds yet, those not durable yet
 * included, or two of them could spend the same money.
 */
export class Accounts {
  /** The sum of all balances: no transfer changes it. */
  readonly total: bigint;
  readonly #holdings: ReadonlyMap<AccountId, Holding>;
  /** What the disk calls an account, and is none here. */
  #strange: AccountId | undefined;

  constructor(accounts: readonly Account[]) {
    const inOrder = accounts.map(newHolding).sort((a, b) => compareNatural(a.id, b.id));
    this.#holdings = new Map(inOrder.map((holding) => [holding.id, holding]));
    this.total = sumOf(inOrder.map(({ initial }) => initial));
  }

  get size(): number {
    return this.#holdings.size;
  }

  /** What the disk holds of an account: its balance, a transfer in the log, or one that waits. */
  recover(account: AccountId, { committed, outgoing = 0n }: { committed?: bigint; outgoing?: bigint }): void {
    const holding = this.#holdings.get(account);
    if (!holding) {
      this.#strange = account;
      return;
    }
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
    return this.#holdings.values();
  }

  get(account: AccountId): Account | undefined {
    return this.#holdings.get(account);
  }

  /** The same transfer between the accounts as they are known here: to rest in memory it needs no names of its own. */
  named({ id, from, to, amount }: Transfer): Transfer {
    return { id, from: this.#holding(from).id, to: this.#holding(to).id, amount };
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
    for (const { value } of own) this.#holding(value.from).outgoing -= value.amount;
    const changed: Balance[] = [];
    for (const holding of this.#holdings.values()) {
      const { id, committed, outgoing } = holding;
      holding.committed = balances.get(id)!;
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
      const { from, to, amount } = value;
      const sender = this.#holdings.get(from);
      const receiver = this.#holdings.get(to);
      invariant(sender?.home === owner, () => `block ${height} lets ${owner} spend ${from}'s money`);
      invariant(receiver, () => `block ${height} pays an unknown account`);
      sender.committed -= amount;
      invariant(sender.committed >= 0n, () => `block ${height} overdraws ${from} by ${-sender.committed}`);
      receiver.committed += amount;
      if (owner === self) sender.outgoing -= amount;
      if (sender.changedAt !== height) changed.push(sender);
      if (receiver.changedAt !== height) changed.push(receiver);
      sender.changedAt = receiver.changedAt = height;
    }
    return changed.map(balanceOf);
  }

  #holding(account: AccountId): Holding {
    const holding = this.#holdings.get(account);
    invariant(holding, () => `${account} is an account`);
    return holding;
  }
}

/** Its names are the very strings that are read from the wire: these are compared without a look into them. */
function newHolding({ id, home, initial }: Account): Holding {
  return {
    id: stringInterner.of(id),
    home: stringInterner.of(home),
    initial,
    committed: initial,
    outgoing: 0n,
    changedAt: 0,
  };
}

function balanceOf({ id, committed }: Holding): Balance {
  return { account: id, balance: committed };
}

function sumOf(balances: readonly bigint[]): bigint {
  return balances.reduce((sum, balance) => sum + balance, 0n);
}
