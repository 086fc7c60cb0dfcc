import { SynodError, type NodeId } from '@synod/kernel';
import type { AccountId, ShortPolicy, Transfer } from '../../transfer.js';
import type { FileTransfer, TransactionSet } from '../set-reader.js';
import { Funds } from './funds.js';
import { waitLimitMs, type PlayedCluster } from './played-cluster.js';
import { isRefusal, type PlayedTransfer, type PlayObserver } from './played-transfer.js';

export interface PlayOptions {
  readonly short: ShortPolicy;
  /**
   * Plays different accounts in parallel, keeping the order within each account. This is faster, but not reproducible.
   */
  readonly concurrent: boolean;
  /** Prepended to the ids of the file, so that two runs on the same data never share an id. */
  readonly prefix: string;
  readonly observer: PlayObserver;
  /** The transfers that an earlier, failed attempt at this set decided, by id. */
  readonly earlier: ReadonlyMap<string, PlayedTransfer>;
}

/** The limit on pipelined transfers when a set is played in file order. */
const sentAheadMost = 10_000;

/** Plays one set on a running cluster. */
export class SetPlay {
  readonly #cluster: PlayedCluster;
  readonly #set: TransactionSet;
  readonly #options: PlayOptions;
  readonly #funds: Funds;
  /** The servers that the set lists as live, and that are running. */
  readonly live: readonly NodeId[];
  /** The servers that the set lists as live, but that are not running. */
  readonly crashed: readonly NodeId[];
  /**
   * The transfers played so far, with their results. They are in file order, unless accounts are played in parallel.
   */
  readonly played: PlayedTransfer[] = [];
  /** The transfers reported to the observer so far. If the set fails, `played` may lack some of them. */
  readonly reported: PlayedTransfer[] = [];
  /** The transfers that were pending on live servers when the set began. */
  readonly waited: { readonly id: string; readonly from: AccountId }[] = [];
  /** The accounts that the live servers know. */
  #known: ReadonlySet<AccountId> = new Set();
  #sentAhead: Promise<PlayedTransfer>[] = [];

  constructor(cluster: PlayedCluster, set: TransactionSet, options: PlayOptions) {
    this.#cluster = cluster;
    this.#set = set;
    this.#options = options;
    this.#funds = new Funds(cluster.ledger);
    this.live = set.live.filter((server) => cluster.isRunning(server));
    this.crashed = set.live.filter((server) => !cluster.isRunning(server));
  }

  /**
   * Links the live servers, retries the pending transfers, then sends the set's transfers, each account's in file
   * order.
   */
  async play(): Promise<void> {
    const listed = this.#set.live;
    await this.#cluster.setLinks((server) => (listed.includes(server) ? listed : []));
    await this.#learnAccounts();
    await this.#attemptQueues();
    if (this.#options.concurrent) await this.#playConcurrently();
    else for (const transfer of this.#set.transfers) await this.#playInOrder(transfer);
    await this.#drain();
    if (this.#options.concurrent) await this.#cluster.settle(this.live);
  }

  /** Fetches the list of accounts. The live servers are linked and catch up with each other, so only one is asked. */
  async #learnAccounts(): Promise<void> {
    const [first] = this.live;
    if (first === undefined) return;
    const { balances } = await this.#cluster.ledger.balanceMap(first, { timeoutMs: waitLimitMs });
    this.#cluster.addAccounts(balances);
    this.#known = new Set(balances.map(({ account }) => account));
  }

  async #attemptQueues(): Promise<void> {
    const { ledger, homes } = this.#cluster;
    const accounts = new Set<AccountId>();
    for (const home of this.live) {
      const { pending } = await ledger.log(home, { after: Number.MAX_SAFE_INTEGER, timeoutMs: waitLimitMs });
      for (const { id, from } of pending) {
        this.waited.push({ id, from });
        accounts.add(from);
      }
    }
    for (const account of homes.keys()) {
      if (!accounts.has(account)) continue;
      const { pending } = await ledger.balance(account, { timeoutMs: waitLimitMs });
      // A round for an earlier account may have funded and emptied this queue too.
      if (pending === 0) continue;
      const { height } = await ledger.attemptQueue(account, this.live);
      await this.#cluster.reached(height, this.live);
    }
  }

  /**
   * Plays one transfer, with the same result as if transfers ran one at a time. If the result is certain without a
   * round, the transfer is pipelined: the next one is sent without waiting for the answer. Otherwise all answers are
   * awaited.
   */
  async #playInOrder(transfer: FileTransfer): Promise<void> {
    const skip = this.#skipIfUnplayable(transfer);
    if (skip) return this.#takeAhead(Promise.resolve(skip));
    if (!this.#funds.isKnown(transfer.from)) await this.#funds.look(transfer.from);
    if (this.#funds.covers(transfer)) {
      this.#funds.spend(transfer);
      return this.#sendAhead(transfer);
    }
    const joins = this.#funds.hasPending(transfer.from);
    if (joins || (this.#options.short === 'queue' && !this.#hasMajority())) {
      this.#funds.wait(transfer);
      return this.#sendAhead(transfer, 'queue');
    }
    await this.#drain();
    const { played, height } = await this.#send(transfer, this.live);
    this.played.push(played);
    await this.#cluster.reached(height, this.live);
    this.#funds.forget();
  }

  async #playConcurrently(): Promise<void> {
    const byAccount = new Map<string, FileTransfer[]>();
    for (const transfer of this.#set.transfers) {
      const skip = this.#skipIfUnplayable(transfer);
      if (skip) {
        this.played.push(skip);
        continue;
      }
      const own = byAccount.get(transfer.from);
      if (own) own.push(transfer);
      else byAccount.set(transfer.from, [transfer]);
    }
    const { short } = this.#options;
    let isStopped = false;
    const inItsOrder = async (transfers: readonly FileTransfer[]) => {
      // Even with `short: 'reject'`, send a transfer with `queue` while its account has pending transfers, such as
      // those of an earlier run. Once the queue is empty, this run adds nothing to it, and need not check it again.
      let mayJoin = short === 'reject';
      for (const transfer of transfers) {
        if (isStopped) return;
        mayJoin &&= (await this.#cluster.ledger.balance(transfer.from)).pending > 0;
        this.played.push((await this.#send(transfer, undefined, mayJoin ? 'queue' : short)).played);
      }
    };
    const stop = (error: unknown): never => {
      isStopped = true;
      throw error;
    };
    const results = await Promise.allSettled([...byAccount.values()].map((own) => inItsOrder(own).catch(stop)));
    const failed = results.find((result) => result.status === 'rejected');
    if (failed) throw failed.reason;
  }

  #sendAhead(transfer: FileTransfer, short = this.#options.short): Promise<void> {
    return this.#takeAhead(this.#send(transfer, this.live, short).then(({ played }) => played));
  }

  async #takeAhead(played: Promise<PlayedTransfer>): Promise<void> {
    // Prevent an unhandled rejection. `#drain` awaits the promise later, and throws its error.
    played.catch(() => {});
    this.#sentAhead.push(played);
    if (this.#sentAhead.length >= sentAheadMost) await this.#drain();
  }

  async #drain(): Promise<void> {
    const sent = this.#sentAhead;
    this.#sentAhead = [];
    for (const played of await Promise.all(sent)) this.played.push(played);
  }

  /**
   * Sends a transfer, and reports its result. The returned `height` is the home's committed height when it responded,
   * or 0 if it refused the transfer as invalid or for a conflicting id.
   */
  async #send(
    transfer: FileTransfer,
    gather: readonly NodeId[] | undefined,
    short = this.#options.short,
  ): Promise<{ played: PlayedTransfer; height: number }> {
    const { from, to, amount } = transfer;
    const request: Transfer = { id: this.#options.prefix + transfer.id, from, to, amount };
    try {
      const outcome = await this.#cluster.ledger.transfer(request, { short, gather });
      const { status: fate, reason, sequence, height } = outcome;
      return { played: this.#report({ transfer, fate, reason, sequence }), height };
    } catch (error) {
      if (!(error instanceof SynodError) || !isRefusal(error)) throw error;
      return { played: this.#report({ transfer, fate: 'rejected', reason: error.message, sequence: 0 }), height: 0 };
    }
  }

  #report(played: PlayedTransfer): PlayedTransfer {
    this.reported.push(played);
    this.#options.observer.decided?.(played, this.reported.length, this.#set.transfers.length);
    return played;
  }

  /**
   * Skips a transfer whose home is not live or does not know its accounts, unless an earlier attempt at the set decided
   * it. Returns undefined if it can be sent.
   */
  #skipIfUnplayable(transfer: FileTransfer): PlayedTransfer | undefined {
    const home = this.#cluster.homes.get(transfer.from);
    const isDown = home !== undefined && !this.live.includes(home);
    const unknown = [transfer.from, transfer.to].find((account) => !this.#known.has(account));
    if (!isDown && unknown === undefined) return undefined;
    const before = this.#options.earlier.get(transfer.id);
    if (before) return this.#report(before);
    if (!isDown)
      return this.#report({ transfer, fate: 'skipped', reason: `no live server knows ${unknown}`, sequence: 0 });
    const why = this.crashed.includes(home) ? 'has crashed' : 'is not live in this set';
    return this.#report({ transfer, fate: 'skipped', reason: `${home}, its home, ${why}`, sequence: 0 });
  }

  #hasMajority(): boolean {
    return this.live.length >= this.#cluster.majority;
  }
}
