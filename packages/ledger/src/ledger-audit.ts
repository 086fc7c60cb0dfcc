import type { NodeId } from '@synod/kernel';
import { normalName } from './account-names.js';
import type { Account } from './state/accounts.js';
import type { LedgerBlock } from './protocol.js';
import {
  sameTransfer,
  showWithId,
  transferKey,
  type AccountId,
  type LoggedTransfer,
  type Transfer,
} from './transfer.js';

/** The state of one server at one moment, as the audit checks it. */
export interface Holdings {
  /** Committed height. */
  readonly height: number;
  readonly log: readonly LoggedTransfer[];
  /**
   * The spendable balance of each account whose home is this server, and the committed balance of all other accounts.
   */
  readonly balances: ReadonlyMap<AccountId, bigint>;
}

/**
 * Checks a ledger's invariants from outside, while it runs or from a dump. The audit receives what servers commit and
 * hold, and the answers that clients got, and computes all balances itself. Report a block to `committed` before
 * `stands` or `ended` refers to it.
 */
export class LedgerAudit {
  /** The violations found so far, in the order of their discovery. */
  readonly problems: string[] = [];
  readonly #configured: readonly Account[];
  /** All accounts: the configured ones, and those that blocks have opened. */
  readonly #accounts: Map<AccountId, Account>;
  readonly #balances: Map<AccountId, bigint>;
  readonly #total: bigint;
  readonly #chain: LedgerBlock[] = [];
  readonly #committed = new Map<NodeId, number>();
  /** The transfer that was reported for each log position. The key is `<owner>/<sequence>`. */
  readonly #entries = new Map<string, Transfer>();
  /**
   * The log position, `<owner>/<sequence>`, of each transfer by its `transferKey`. A second position is a double
   * payment.
   */
  readonly #places = new Map<string, string>();
  #acknowledged: LoggedTransfer[] = [];
  /**
   * The transfers that a client saw rejected, unless their home was replaced since. Maps the `transferKey` of each to
   * its sending account.
   */
  readonly #refused = new Map<string, AccountId>();

  constructor(accounts: readonly Account[]) {
    this.#configured = accounts;
    this.#accounts = new Map(accounts.map((account) => [account.id, account]));
    this.#balances = new Map(accounts.map(({ id, initial }) => [id, initial]));
    this.#total = sum(this.#balances.values());
  }

  /** The longest chain that any server has shown. */
  get chain(): readonly LedgerBlock[] {
    return this.#chain;
  }

  /** The home of an account that is configured, or opened in the chain; undefined if there is no such account. */
  homeOf(account: AccountId): NodeId | undefined {
    return this.#accounts.get(account)?.home;
  }

  /** The highest sequence of `owner` in a block; 0 if there is none. */
  committedSequence(owner: NodeId): number {
    return this.#committed.get(owner) ?? 0;
  }

  /**
   * Records that a server has committed this block, and checks the block. A new height must be reported only after the
   * height below it.
   */
  committed(server: NodeId, block: LedgerBlock): void {
    const known = this.#chain[block.height - 1];
    if (known) {
      if (!sameBlock(known, block)) this.#complain(`${server} has a different block at height ${block.height}`);
      return;
    }
    const previous = this.#chain.at(-1);
    if (block.height !== this.#chain.length + 1 || (previous && previous.hash !== block.previous)) {
      return this.#complain(`${server}'s block ${block.height} does not continue the chain of ${this.#chain.length}`);
    }
    this.#chain.push(block);
    if (previous?.time !== undefined && (block.time === undefined || block.time < previous.time)) {
      this.#complain(`block ${block.height} has the time ${block.time}, after a block with ${previous.time}`);
    }
    if (block.entries.length === 0 && !block.change) this.#complain(`block ${block.height} is empty`);
    for (const entry of block.entries) this.#apply(entry, block.height);
    if (block.change) this.#lose(block.change.server);
    if (sum(this.#balances.values()) !== this.#total) {
      this.#complain(`the sum of all balances changes with block ${block.height}`);
    }
  }

  /** Checks that the last block of a server, given by height and hash, is one that was reported to `committed`. */
  stands(server: NodeId, height: number, hash: string): void {
    if (this.#chain[height - 1]?.hash !== hash) {
      this.#complain(`${server} is at height ${height} with a block that no server has reported`);
    }
  }

  /**
   * Records that an entry is durable in its owner's log. Checks that no other transfer has its sequence number, and
   * that the transfer was neither rejected nor executed under another number.
   */
  logged({ owner, sequence, value }: LoggedTransfer): void {
    const number = `${owner}/${sequence}`;
    const before = this.#entries.get(number);
    if (before && !sameTransfer(before, value) && !isRespelled(before, value)) {
      return this.#complain(`${number} is ${showWithId(value)}, and was ${showWithId(before)} before`);
    }
    if (value.opensAt !== undefined) {
      // An opening has no id of its own and may be repeated, so the checks for duplicates below do not apply.
      this.#entries.set(number, value);
      return;
    }
    const place = this.#places.get(transferKey(value));
    if (place !== undefined && place !== number) this.#complain(`${showWithId(value)} is both ${place} and ${number}`);
    if (this.#refused.has(transferKey(value)))
      this.#complain(`${showWithId(value)} was refused, and is executed as ${number}`);
    this.#entries.set(number, value);
    this.#places.set(transferKey(value), number);
  }

  /** Records that a client got the answer that this transfer was executed. */
  acknowledged(entry: LoggedTransfer): void {
    this.logged(entry);
    this.#acknowledged.push(entry);
  }

  /** Records that a client got the answer that this transfer will never be executed. */
  refused(transfer: Transfer): void {
    this.#refused.set(transferKey(transfer), transfer.from);
    const place = this.#places.get(transferKey(transfer));
    if (place !== undefined) this.#complain(`${showWithId(transfer)} is executed as ${place}, and is refused`);
  }

  /**
   * Checks the final state of each server, and that every acknowledged transfer is in a block or in its owner's log. A
   * server whose disk is lost maps to undefined, and is exempt.
   */
  ended(servers: ReadonlyMap<NodeId, Holdings | undefined>): void {
    for (const [server, holdings] of servers) if (holdings) this.#holds(server, holdings);
    const logged = new Map([...servers].map(([owner, holdings]) => [owner, holdings && sequencesOf(holdings.log)]));
    for (const { owner, sequence, value } of this.#acknowledged) {
      if (sequence > this.committedSequence(owner) && logged.get(owner)?.has(sequence) === false) {
        this.#complain(`${showWithId(value)} was acknowledged, and is in no block and not in the log of ${owner}`);
      }
    }
  }

  #apply({ owner, sequence, value }: LoggedTransfer, height: number): void {
    this.logged({ owner, sequence, value });
    const last = this.committedSequence(owner);
    if (sequence !== last + 1) this.#complain(`block ${height} holds entry ${sequence} of ${owner} after ${last}`);
    this.#committed.set(owner, sequence);
    if (value.opensAt !== undefined) return this.#open(value, value.opensAt, height);
    if (!this.#accounts.has(value.to)) this.#complain(`${showWithId(value)} in block ${height} pays no account`);
    if (this.#accounts.get(value.from)?.home !== owner) this.#complain(`${owner} is not the home of ${value.from}`);
    if (value.amount <= 0n || value.from === value.to)
      this.#complain(`${showWithId(value)} in block ${height} moves nothing`);
    this.#move(value, this.#balances);
    const left = this.#balances.get(value.from) ?? 0n;
    if (left < 0n) this.#complain(`${showWithId(value)} in block ${height} leaves ${value.from} with ${left}`);
  }

  #open({ from: id, amount }: Transfer, home: NodeId, height: number): void {
    if (amount !== 0n) this.#complain(`block ${height} opens ${id} with ${amount}`);
    if (this.#accounts.has(id)) return;
    this.#accounts.set(id, { id, home, initial: 0n });
    this.#balances.set(id, 0n);
  }

  /**
   * Forgets the uncommitted transfers and the rejections of a replaced server, because only its former disk held them.
   */
  #lose(owner: NodeId): void {
    const isLeft = ({ owner: other, sequence }: LoggedTransfer): boolean =>
      other !== owner || sequence <= this.committedSequence(owner);
    this.#acknowledged = this.#acknowledged.filter(isLeft);
    for (const [number, transfer] of this.#entries) {
      const [, other, sequence] = /^(.*)\/(\d+)$/.exec(number)!;
      if (isLeft({ owner: other!, sequence: Number(sequence), value: transfer })) continue;
      this.#entries.delete(number);
      if (transfer.opensAt === undefined) this.#places.delete(transferKey(transfer));
    }
    for (const [id, account] of this.#refused) {
      if (this.#accounts.get(account)?.home === owner) this.#refused.delete(id);
    }
  }

  #holds(server: NodeId, { height, log, balances }: Holdings): void {
    if (height > this.#chain.length) this.#complain(`${server} is at height ${height}, above every reported block`);
    const known = new Map(this.#configured.map(({ id, initial }) => [id, initial]));
    let next = 1;
    for (const { entries } of this.#chain.slice(0, height)) {
      for (const { owner, value } of entries) {
        if (value.opensAt !== undefined && !known.has(value.from)) known.set(value.from, 0n);
        this.#move(value, known);
        if (owner === server) next++;
      }
    }
    for (const entry of log) {
      this.logged(entry);
      if (entry.sequence !== next) this.#complain(`${server}'s log holds ${entry.sequence} where ${next} belongs`);
      next = entry.sequence + 1;
      if (entry.value.opensAt !== undefined) continue;
      known.set(entry.value.from, (known.get(entry.value.from) ?? 0n) - entry.value.amount);
    }
    for (const account of balances.keys()) {
      if (!known.has(account)) this.#complain(`${server} reports ${account}, which none of its blocks opens`);
    }
    for (const [account, balance] of known) {
      if (balance < 0n) this.#complain(`${server}'s log overdraws ${account} by ${-balance}`);
      const reported = balances.get(account);
      if (reported !== balance)
        this.#complain(`${server} reports that ${account} holds ${reported}, but the correct balance is ${balance}`);
    }
  }

  #move({ from, to, amount }: Transfer, balances: Map<AccountId, bigint>): void {
    for (const [account, change] of [
      [from, -amount],
      [to, amount],
    ] as const) {
      const before = balances.get(account);
      if (before !== undefined) balances.set(account, before + change);
    }
  }

  #complain(problem: string): void {
    this.problems.push(problem);
  }
}

/** Compares two blocks by content as well as by hash, to detect a block that was altered but kept its hash. */
function sameBlock(one: LedgerBlock, other: LedgerBlock): boolean {
  if (one.hash !== other.hash || one.previous !== other.previous || one.time !== other.time) return false;
  if (one.entries === other.entries) return true;
  return (
    one.entries.length === other.entries.length &&
    one.entries.every(({ owner, sequence, value }, i) => {
      const entry = other.entries[i]!;
      return owner === entry.owner && sequence === entry.sequence && sameTransfer(value, entry.value);
    })
  );
}

function sequencesOf(log: readonly LoggedTransfer[]): ReadonlySet<number> {
  return new Set(log.map(({ sequence }) => sequence));
}

function sum(balances: Iterable<bigint>): bigint {
  let total = 0n;
  for (const balance of balances) total += balance;
  return total;
}

/**
 * Whether two entries are the same opening, apart from the Unicode form of the name. A proposer may change that form,
 * so a block can differ in it from the owner's log.
 */
function isRespelled(a: Transfer, b: Transfer): boolean {
  const areOpenings = a.opensAt !== undefined && a.opensAt === b.opensAt;
  return areOpenings && normalName(a.from) === normalName(b.from);
}
