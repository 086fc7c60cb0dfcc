import { invariant, type NodeId, type Random } from '@synod/kernel';
import { warningsOf } from '../internal/statement-warnings.js';
import { clockToleranceMs } from '@synod/kernel/internal/time-of-day';
import { drawIndex } from '@synod/simulator';
import type { LedgerBlock, LedgerCommand, LedgerResult, Movement, StatementPage } from '../protocol.js';
import type { AccountId } from '../transfer.js';
import { withoutBulk } from './bulk-payments.js';
import type { Payment, SimulatedBank } from './simulated-bank.js';

/**
 * Movements per request in `readAll`. This is no multiple of the statement index's page size, so that requests also
 * begin in the middle of stored pages.
 */
const pageSize = 21;
/** A page limit that exceeds the number of movements of any account in a run, so that one page holds them all. */
const allMovements = 10_000;

interface Period {
  readonly since?: number | undefined;
  readonly until?: number | undefined;
}

/** A statement that a server has returned. Final ones are kept, to check that later blocks do not change them. */
interface Issued {
  readonly account: AccountId;
  readonly period: Period;
  readonly page: StatementPage;
}

/**
 * Clients that read statements and balances, and compare each answer with the audit's chain. An answer that a majority
 * has confirmed must cover every block that any server had committed before the call. A statement that is marked
 * `final` must never change, and any other statement of a past period must warn that it is not final. A statement must
 * also list the account's acknowledged payments that are in no block yet.
 */
export class Readers {
  readonly #bank: SimulatedBank;
  readonly #count: (answer: string) => void;
  readonly #random: Random;
  /** The number of coming blocks whose receiving accounts are read as soon as one server has committed the block. */
  #blocksToRead = 0;
  readonly #issued: Issued[] = [];

  /** `count` tallies the cases that statements have covered, such as `final`. One statement may cover several. */
  constructor(bank: SimulatedBank, count: (answer: string) => void) {
    this.#bank = bank;
    this.#count = count;
    this.#random = bank.simulation.random('readers');
    bank.onBlock = (block) => this.#committed(block);
  }

  /**
   * Requests an account's statements and balance, and checks the answers when they arrive. Returns false, and sends
   * nothing, if the account does not exist, or its home is down or has lost its disk.
   */
  read(account: AccountId): boolean {
    const home = this.#bank.audit.homeOf(account);
    if (home === undefined || !this.#bank.isUp(home) || this.#bank.isLost(home)) return false;
    this.#readStatement(home, account, {});
    this.#readStatement(home, account, this.#drawPeriod());
    this.#readBalance(home, account);
    return true;
  }

  /**
   * Arranges to read the receivers of the next block just after its first commit, when their homes most likely lack it.
   */
  readNextBlock(): void {
    this.#blocksToRead++;
  }

  /** Reads the statements page by page. The servers must be at rest, so a majority must confirm each. */
  readAll(accounts: Iterable<AccountId>): void {
    const bank = this.#bank;
    for (const account of accounts) {
      const home = bank.home(account);
      if (bank.isLost(home)) continue;
      const height = bank.audit.chain.length;
      const command = { type: 'statement', account, after: 0, limit: pageSize } as const;
      const first = bank.ask(home, command, 'statement');
      invariant(first.confirmed, `no majority confirms the statement of ${account}, although all is calm`);
      const movements = [...first.movements];
      for (let { more } = first; more;) {
        const page = bank.ask(home, { ...command, after: movements.length, isLaterPage: true }, 'statement');
        movements.push(...page.movements);
        ({ more } = page);
      }
      this.#check(account, { ...first, movements }, {}, height);
    }
  }

  /** Compares the final statements with the whole chain. Call this after the last block of the run. */
  checkIssued(): void {
    for (const { account, period, page } of this.#issued) {
      this.#check(account, page, period, Infinity);
      const closing = page.movements.at(-1)?.balance ?? page.openingBalance;
      const lastBefore = this.#history(account).findLast(({ time = -Infinity }) => time < period.until!);
      const nextOpening = lastBefore?.balance ?? this.#initial(account);
      invariant(closing === nextOpening, `${account} closes a final period with ${closing}, and not ${nextOpening}`);
    }
  }

  #committed(block: LedgerBlock): void {
    if (this.#blocksToRead === 0) return;
    this.#blocksToRead--;
    const payees = new Set(withoutBulk(block).map(({ value }) => value.to));
    this.#bank.simulation.after(0, () => payees.forEach((account) => this.read(account)));
  }

  #readStatement(home: NodeId, account: AccountId, period: Period): void {
    const committed = this.#bank.audit.chain.length;
    const chainTime = this.#bank.audit.chain.at(-1)?.time;
    const payments = [...this.#bank.payments.values()].filter(({ entry }) => entry.value.from === account);
    let held = 0;
    this.#invoke(home, { type: 'status' }, (result) => {
      if (result.type === 'status') held = result.status.height;
    });
    this.#invoke(home, { type: 'statement', account, after: 0, limit: allMovements, ...period }, (result) => {
      const isDenied = result.type === 'error' && result.error.code === 'unknown_account';
      invariant(!isDenied, `${home} denies ${account}, which a block had opened before`);
      if (result.type !== 'statement') return;
      const warns = result.confirmed === false;
      this.#check(account, result, period, warns ? held : committed);
      this.#count(warns ? 'unconfirmed' : 'statement');
      const warnings = warningsOf({ account, ...period, firstPage: result, now: this.#bank.clocks.now });
      const codes = warnings.map(({ code }) => code);
      this.#checkFinality({ account, period, page: result }, codes, warns ? undefined : chainTime);
      this.#checkPayments(result, codes, period, payments);
    });
  }

  /**
   * Checks that a statement is final when it must be, and has the right warnings about its period and time. `chainTime`
   * is the time of a block that the home must hold, if one is known.
   */
  #checkFinality(statement: Issued, codes: readonly string[], chainTime: number | undefined): void {
    const { clocks } = this.#bank;
    const { account, period, page } = statement;
    const { until = Infinity } = period;
    const mustBeFinal = chainTime !== undefined && chainTime >= until;
    invariant(page.final || !mustBeFinal, `the statement of ${account} is not final, although a later block exists`);
    const isExplained = codes.includes('SYNOD_STATEMENT_NOT_FINAL');
    if (page.final) {
      invariant(!isExplained, `the statement of ${account} is final, and warns that it is not`);
      this.#issued.push(statement);
      this.#count('final');
    } else if (until <= clocks.now) {
      invariant(isExplained, `the statement of ${account} for an ended period is not final, and does not warn`);
      this.#count('not final');
    }
    if (!clocks.isAhead(chainTime && chainTime - clockToleranceMs)) return;
    invariant(codes.includes('SYNOD_STATEMENT_TIME_AHEAD'), `the statement of ${account} hides that the time is ahead`);
    this.#count('time ahead');
  }

  /**
   * Checks that a statement lists the account's uncommitted payments, and warns of them. `earlier` holds the payments
   * that were acknowledged before the call. Those lost since through a replacement of their home are exempt.
   */
  #checkPayments(page: StatementPage, codes: readonly string[], period: Period, earlier: readonly Payment[]): void {
    const { audit, payments } = this.#bank;
    const { until = Infinity } = period;
    const kept = new Set(payments.values());
    for (const payment of earlier) {
      const { entry, chainTime = -Infinity } = payment;
      if (!kept.has(payment) || entry.sequence <= audit.committedSequence(entry.owner)) continue;
      const { id } = entry.value;
      const isListed = page.uncommitted?.transfers.some((transfer) => transfer.id === id);
      invariant(isListed, `a statement hides the payment ${id}, which is in no block`);
      const mayBelong = chainTime < until;
      const isExplained = codes.includes('SYNOD_STATEMENT_UNCOMMITTED');
      invariant(isExplained || !mayBelong, `a statement does not warn of ${id}, which may be of its period`);
      this.#count('uncommitted');
    }
  }

  #readBalance(home: NodeId, account: AccountId): void {
    const height = this.#bank.audit.chain.length;
    this.#invoke(home, { type: 'balance', account, requireMajority: true }, (result) => {
      if (result.type !== 'balance') return;
      const history = this.#history(account);
      const before = history.findLast((movement) => movement.height <= height)?.balance ?? this.#initial(account);
      const since = history.filter((movement) => movement.height > height).map(({ balance }) => balance);
      const { committed } = result.balance;
      invariant([before, ...since].includes(committed), `the confirmed balance of ${account}, ${committed}, is stale`);
    });
  }

  /** Sends a command to a server, and ignores the answer if the server's disk has lost data by then. */
  #invoke(home: NodeId, command: LedgerCommand, take: (result: LedgerResult) => void): void {
    this.#bank.causes.invoke(home, command, (result) => {
      if (!this.#bank.isLost(home)) take(result);
    });
  }

  /**
   * Draws a random period. Each bound is absent, or within 1 ms of a block's time or the present, to test the edges.
   */
  #drawPeriod(): Period {
    const { audit, clocks } = this.#bank;
    const draw = (): number => {
      const time = audit.chain[drawIndex(this.#random, audit.chain.length + 1)]?.time ?? clocks.now;
      return time + drawIndex(this.#random, 3) - 1;
    };
    const bounds = [draw(), draw()];
    return {
      since: this.#random() < 0.7 ? Math.min(...bounds) : undefined,
      until: this.#random() < 0.7 ? Math.max(...bounds) : undefined,
    };
  }

  /**
   * Checks that the page is a prefix of the account's movements in the period, and omits none up to the block `height`.
   */
  #check(account: AccountId, page: StatementPage, { since, until }: Period, height: number): void {
    const history = this.#history(account);
    const isInPeriod = ({ time = Number.NEGATIVE_INFINITY }: Movement): boolean =>
      (since === undefined || time >= since) && (until === undefined || time < until);
    const expected = history.filter(isInPeriod);
    for (const [i, movement] of page.movements.entries()) {
      const shown = showMovement(movement);
      const correct = expected[i] && showMovement(expected[i]);
      invariant(shown === correct, `the statement of ${account} has ${shown} in place of ${correct}`);
    }
    const omitted = expected[page.movements.length];
    invariant(
      omitted === undefined || omitted.height > height,
      `the statement of ${account} omits ${omitted?.id} of block ${omitted?.height}, and must cover ${height} blocks`,
    );
    const [first] = page.movements;
    const opening = first ? first.balance - first.amount : page.openingBalance;
    invariant(page.openingBalance === opening, `the statement of ${account} opens with ${page.openingBalance}`);
  }

  /** All movements of an account in the audit's chain. */
  #history(account: AccountId): Movement[] {
    const movements: Movement[] = [];
    let balance = this.#initial(account);
    for (const block of this.#bank.audit.chain) {
      const { height, time } = block;
      for (const { value } of withoutBulk(block)) {
        if (value.opensAt !== undefined || (value.from !== account && value.to !== account)) continue;
        const isDebit = value.from === account;
        const other = isDebit ? value.to : value.from;
        const amount = isDebit ? -value.amount : value.amount;
        balance += amount;
        const { id, memo } = value;
        movements.push({ number: movements.length + 1, height, time, id, other, amount, balance, memo });
      }
    }
    return movements;
  }

  #initial(account: AccountId): bigint {
    return this.#bank.accounts.find(({ id }) => id === account)?.initial ?? 0n;
  }
}

function showMovement({ number, height, time, id, other, amount, balance, memo }: Movement): string {
  return [number, height, time, id, other, amount, balance, memo].join();
}
