// Servers that play a file start no rounds for their queues, so that the file always gives the same results. Money that
// the menu or another client sends to an account with a queue would thus stay in its payer's log. This file asks for
// those rounds, between sets, and only once someone other than the file has made a transfer.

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

  constructor(cluster: LedgerCluster, player: Player | undefined) {
    this.#cluster = cluster;
    this.#player = player;
    this.#others = new OtherPayers(cluster, player);
  }

  /** The running check of the queues, if any. A command that moves money waits for it. */
  get look(): Promise<void> | undefined {
    return this.#look;
  }

  /** Looks at the queues after each change until `signal` fires, but not while `isBusy`. Resolves once it has begun. */
  async watch(isBusy: () => boolean, signal: AbortSignal): Promise<void> {
    this.#others.beginWith(await this.#readLogs());
    void this.#keepLooking(isBusy, signal);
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
    if (queues.every(({ pending }) => pending.length === 0)) return [];
    return this.#pay(await this.#readLogs());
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
    if (!hasPending) return;
    try {
      const logs = await this.#readLogs();
      const hasOthers = await this.#others.haveAppeared(logs, timeoutMs);
      if (hasOthers) await this.#pay(logs);
      // The player would wait long for a server that does not respond.
      if (logs.length < statuses.length) return;
      if (hasOthers) await this.#player?.reviewPending();
      await this.#player?.explainPending();
      this.#seen = standing;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    }
  }

  /** A transfer that leaves its queue may fund another queue, so this goes on for as long as rounds pay something. */
  async #pay(first: readonly LocalLog[]): Promise<Transfer[]> {
    const waiting = new Map(first.flatMap(({ pending }) => pending).map((transfer) => [keyOf(transfer), transfer]));
    const paid: Transfer[] = [];
    let attempt = this.#nextAttempt(first);
    while (attempt) {
      const { account, gather } = attempt;
      const { executed, height } = await this.#cluster.ledger.attemptQueue(account, gather, { timeoutMs });
      await this.#cluster.reached(height, gather);
      const logs = await this.#readLogs();
      // The block also pays the queues of other accounts, which only the logs show.
      const logged = logs.flatMap(({ entries }) => entries.map(({ value }) => keyOf(value)));
      const paidBefore = paid.length;
      for (const key of [...executed.map((id) => keyOf({ from: account, id })), ...logged]) {
        const transfer = waiting.get(key);
        if (transfer) paid.push(transfer);
        waiting.delete(key);
      }
      attempt = paid.length > paidBefore ? this.#nextAttempt(logs) : undefined;
    }
    return paid;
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
