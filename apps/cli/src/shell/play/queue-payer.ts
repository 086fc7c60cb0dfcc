// Servers that play a file start no rounds for their queues, so that the file always gives the same results. Money that
// the menu or another client sends to an account with a queue would thus stay in its payer's log. This file asks for
// those rounds: before the first set, for the queues of an earlier run, and between sets once someone other than the
// file has made a transfer. It also finds out which pending transfers have been paid, whoever started the round.

import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeId } from '@synod/kernel';
import type { LedgerCluster } from '@synod/lab';
import type { AccountId, LocalLog, Transfer } from '@synod/ledger';
import { keyOf, OtherPayers } from './other-payers.js';
import type { Player } from './player.js';

const lookEveryMs = 250;
/** Short, because a command may wait for these calls. What fails is tried again at the next look. */
const timeoutMs = 2000;
/** A longer log is worth a round whomever it pays, so that it need not be read again at every look. */
const longLog = 10_000;

/** A round for the queue of an account. */
interface Attempt {
  readonly account: AccountId;
  readonly gather: readonly NodeId[];
}

/** Gets pending transfers paid once their money has been sent. */
export class QueuePayer {
  readonly #cluster: LedgerCluster;
  readonly #player: Player | undefined;
  readonly #others: OtherPayers;
  #look: Promise<void> | undefined;
  /** How many commands keep looks from beginning. */
  #pauses = 0;
  /** What the servers reported before the last complete look. */
  #seen = '';
  /** The transfers that were pending when their homes were last asked, by key. */
  readonly #waiting = new Map<string, Transfer>();
  /** Those that have been paid since, and that nobody has been told of. */
  readonly #paid: Transfer[] = [];
  #onPaid: ((paid: readonly Transfer[]) => void) | undefined;

  constructor(cluster: LedgerCluster, player: Player | undefined) {
    this.#cluster = cluster;
    this.#player = player;
    this.#others = new OtherPayers(cluster, player);
  }

  /** The running check of the queues, if any. A command that moves money waits for it. */
  get look(): Promise<void> | undefined {
    return this.#look;
  }

  /**
   * Looks at the queues after each change until `signal` fires, but not while `isBusy`. `onPaid` gets the payments that
   * no command reports. Resolves after the first look, so that the first set does not depend on when it is played.
   */
  async watch(isBusy: () => boolean, onPaid: (paid: readonly Transfer[]) => void, signal: AbortSignal): Promise<void> {
    this.#onPaid = onPaid;
    const logs = await this.#readLogs();
    this.#others.beginWith(logs);
    this.#notePending(logs);
    await this.#lookOnce();
    void this.#keepLooking(isBusy, signal);
  }

  /** Call after a set, whose summary tells what it has paid. */
  async noteSet(): Promise<void> {
    const queues = await this.#readLogs(Number.MAX_SAFE_INTEGER);
    for (const transfer of this.#goneFrom(queues)) this.#waiting.delete(keyOf(transfer));
    this.#notePending(queues);
  }

  /** Runs `work` between two looks. */
  async pausedFor(work: () => Promise<void>): Promise<void> {
    this.#pauses++;
    try {
      if (this.#look) await this.#look;
      await work();
    } finally {
      this.#pauses--;
    }
  }

  /** Pays what a command of the menu has made payable, and returns those transfers. */
  async payAfterCommand(): Promise<Transfer[]> {
    this.#others.noteMenu();
    const queues = await this.#readLogs(Number.MAX_SAFE_INTEGER);
    await this.#review(queues);
    if (queues.some(({ pending }) => pending.length > 0)) await this.#pay(await this.#readLogs());
    return this.#paid.splice(0);
  }

  async #keepLooking(isBusy: () => boolean, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      if (this.#pauses === 0 && !isBusy()) {
        this.#look = this.#lookOnce();
        await this.#look;
        this.#look = undefined;
      }
      await sleep(lookEveryMs, undefined, { ref: false });
    }
  }

  async #lookOnce(): Promise<void> {
    const cluster = this.#cluster;
    const statuses = cluster.running().flatMap((server) => cluster.board.get(server)?.status ?? []);
    const standing = JSON.stringify(statuses.map((one) => [one.height, one.logLength, one.pending, one.connected]));
    if (standing === this.#seen) return;
    const hasPending = statuses.some(({ pending }) => pending > 0) || (this.#player?.pending.length ?? 0) > 0;
    if (!hasPending && this.#waiting.size === 0) return;
    try {
      // Another client may have opened the account of a queue.
      if (cluster.mayLackAccounts) await cluster.learnAccounts();
      const logs = await this.#readLogs();
      await this.#review(logs);
      const hasOthers = await this.#others.haveAppeared(logs, timeoutMs);
      const isBeforeSets = (this.#player?.begun ?? 0) === 0;
      if (hasOthers || isBeforeSets) await this.#pay(logs);
      // The player would wait long for a server that does not respond.
      if (logs.length < statuses.length) return;
      if (hasOthers) await this.#player?.reviewPending();
      await this.#player?.explainPending();
      this.#seen = standing;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    } finally {
      if (this.#paid.length > 0) this.#onPaid?.(this.#paid.splice(0));
    }
  }

  /** A transfer that leaves its queue may fund another queue, so this goes on for as long as rounds pay something. */
  async #pay(first: readonly LocalLog[]): Promise<void> {
    let attempt = this.#nextAttempt(first);
    while (attempt) {
      const { account, gather } = attempt;
      const { height } = await this.#cluster.ledger.attemptQueue(account, gather, { timeoutMs });
      await this.#cluster.reached(height, gather);
      const logs = await this.#readLogs();
      const paidBefore = this.#paid.length;
      await this.#review(logs);
      attempt = this.#paid.length > paidBefore ? this.#nextAttempt(logs) : undefined;
    }
  }

  /** Brings `#waiting` and `#paid` up to date with these logs. */
  async #review(logs: readonly LocalLog[]): Promise<void> {
    const gone = this.#goneFrom(logs);
    this.#notePending(logs);
    if (gone.length === 0) return;
    const logged = new Set(logs.flatMap(({ entries }) => entries.map(({ value }) => keyOf(value))));
    for (const transfer of gone) {
      const key = keyOf(transfer);
      const isPaid = logged.has(key) || (await this.#isExecuted(transfer));
      if (isPaid) this.#paid.push(transfer);
      this.#waiting.delete(key);
    }
  }

  /** A transfer that is in no queue and no log is in a block, or was withdrawn. */
  async #isExecuted({ from, id }: Transfer): Promise<boolean> {
    const outcome = await this.#cluster.ledger.lookup(from, id, { timeoutMs });
    return outcome?.status === 'local' || outcome?.status === 'consensus';
  }

  #notePending(logs: readonly LocalLog[]): void {
    for (const transfer of logs.flatMap(({ pending }) => pending)) this.#waiting.set(keyOf(transfer), transfer);
  }

  /** Those of `#waiting` that have left their queues. Nothing is known of a home that did not respond. */
  #goneFrom(logs: readonly LocalLog[]): Transfer[] {
    const homes = new Set<NodeId | undefined>(logs.map(({ server }) => server));
    const stillPending = new Set(logs.flatMap(({ pending }) => pending.map(keyOf)));
    return [...this.#waiting.values()].filter((transfer) => {
      return homes.has(this.#cluster.homes.get(transfer.from)) && !stillPending.has(keyOf(transfer));
    });
  }

  /** Finds a queue whose home reaches a majority, and a log that holds money for it. */
  #nextAttempt(logs: readonly LocalLog[]): Attempt | undefined {
    for (const { server: home, pending } of logs) {
      const connected = this.#cluster.board.get(home)?.status.connected ?? [];
      const reached = logs.filter(({ server }) => server === home || connected.includes(server));
      if (pending.length === 0 || reached.length < this.#cluster.majority) continue;
      const entries = reached.flatMap((log) => log.entries);
      const payees = new Set(entries.map(({ value }) => value.to));
      const transfer = entries.length > longLog ? pending[0] : pending.find(({ from }) => payees.has(from));
      if (transfer) return { account: transfer.from, gather: reached.map(({ server }) => server) };
    }
    return undefined;
  }

  /** The logs of the servers that respond. */
  async #readLogs(after = 0): Promise<LocalLog[]> {
    const reads = this.#cluster.running().map((server) => this.#cluster.ledger.log(server, { after, timeoutMs }));
    const results = await Promise.allSettled(reads);
    return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  }
}
