import { randomBytes } from 'node:crypto';
import { compareNatural, SynodError, type NodeId } from '@synod/kernel';
import type { BalanceMap, ShortPolicy, Transfer } from '@synod/ledger';
import type { TransactionFile, TransactionSet } from '@synod/ledger/file';
import { SetPlay } from '@synod/ledger/internal/set-play';
import { LedgerView, type LedgerCluster } from '@synod/lab';
import type { TransferDisposition, PlayedTransfer, PlayObserver } from './played-transfer.js';
import type { SetResult } from './run-result.js';
import { Settlement } from './settlement.js';

export interface PlayerOptions {
  readonly short: ShortPolicy;
  readonly concurrent: boolean;
  readonly observer: PlayObserver;
}

/** Plays the sets of a transaction file one by one, and records the disposition of each transfer. */
export class Player {
  readonly #cluster: LedgerCluster;
  readonly #file: TransactionFile;
  readonly #options: PlayerOptions;
  readonly #view: LedgerView;
  #settlement: Settlement | undefined;
  readonly #prefix = `${randomBytes(6).toString('hex')}/`;
  /** Everything played so far, in file order, by id. */
  readonly #played = new Map<string, PlayedTransfer>();
  /** Those of `#played` that are pending, so that the end of a set does not visit all earlier sets. */
  readonly #waiting = new Map<string, PlayedTransfer>();
  /** The transfers that an earlier, failed attempt at the next set has already decided. */
  readonly #earlier = new Map<string, PlayedTransfer>();
  #next = 0;

  constructor(cluster: LedgerCluster, file: TransactionFile, options: PlayerOptions) {
    this.#cluster = cluster;
    this.#file = file;
    this.#options = options;
    this.#view = new LedgerView(cluster);
  }

  /** The set that `playNext` would play. */
  get next(): TransactionSet | undefined {
    return this.#file.sets[this.#next];
  }

  /** How many sets the file has. */
  get total(): number {
    return this.#file.sets.length;
  }

  /** How many sets were begun, not counting one that failed. */
  get begun(): number {
    return this.#next;
  }

  get played(): Iterable<PlayedTransfer> {
    return this.#played.values();
  }

  /** The played transfers that are waiting for funds. */
  get pending(): PlayedTransfer[] {
    return [...this.#waiting.values()];
  }

  /** The id of the file for an id on the wire; ids of other runs and clients stay as they are. */
  shortId(id: string): string {
    return id.startsWith(this.#prefix) ? id.slice(this.#prefix.length) : id;
  }

  /**
   * Plays the next set; undefined after the last. After a failure, the next call resumes the same set. Its transfers
   * keep their ids, so those already decided are not executed twice.
   */
  async playNext(): Promise<SetResult | undefined> {
    const set = this.next;
    if (!set) return undefined;
    const { observer } = this.#options;
    const play = new SetPlay(this.#cluster, set, { ...this.#options, prefix: this.#prefix, earlier: this.#earlier });
    const number = ++this.#next;
    observer.setBegan?.({ name: set.set, number, live: play.live, total: set.transfers.length });
    try {
      await play.play();
      for (const played of play.played) {
        const { id } = played.transfer;
        this.#played.set(id, played);
        if (played.fate === 'pending') this.#waiting.set(id, played);
        else this.#waiting.delete(id);
      }
      this.#earlier.clear();
      const result = await this.#result(set, play);
      observer.setEnded?.();
      return result;
    } catch (error) {
      this.#next--;
      for (const played of play.reported) if (played.fate !== 'skipped') this.#earlier.set(played.transfer.id, played);
      const stopped = error instanceof SynodError ? this.#stopped(set, error) : (error as Error);
      observer.setEnded?.(stopped);
      throw stopped;
    }
  }

  /** Between two sets: finds out which pending transfers have been paid or withdrawn since the last one. */
  async reviewPending(): Promise<void> {
    if (this.#waiting.size === 0) return;
    const stillPending = new Set(await this.#pendingIds());
    const ofLastSet = new Set(this.#file.sets[this.#next - 1]?.transfers.map(({ id }) => id));
    for (const played of this.pending) {
      const { id, from } = played.transfer;
      if (stillPending.has(id)) continue;
      const found = await this.#cluster.ledger.lookup(from, this.#prefix + id);
      const isWithdrawn = found?.status === 'rejected';
      this.#waiting.delete(id);
      played.fate = isWithdrawn ? 'rejected' : 'consensus';
      played.reason = isWithdrawn ? found.reason : '';
      this.#options.observer.leftQueue?.(played, ofLastSet.has(id));
    }
  }

  #stopped({ set }: TransactionSet, error: SynodError): SynodError {
    let why = error.message.replaceAll(this.#prefix, '');
    for (const { id, address } of this.#cluster.addresses) why = why.replaceAll(address, id);
    const message = `set ${set} stopped early: ${why}`;
    return new SynodError(error.code, message, { definite: error.definite, cause: error });
  }

  async #result(set: TransactionSet, play: SetPlay): Promise<SetResult> {
    const maps = new Map<NodeId, BalanceMap>();
    for (const server of this.#view.servers) maps.set(server, await this.#view.balanceMap(server));
    const pending = await this.#pendingIds(maps);
    for (const { balances } of maps.values()) this.#cluster.addAccounts(balances);
    this.#settlement ??= new Settlement(await this.#view.initialBalances());
    await this.#settlement.update(this.#view);
    const late = this.#leaveQueues(set, play, new Set(pending));
    const up = (server: NodeId) => this.#cluster.isRunning(server);
    const accounts = [...this.#cluster.homes];
    const spendable = new Map(
      [...maps].map(([server, { balances }]) => [
        server,
        new Map(balances.map((item) => [item.account, item.spendable])),
      ]),
    );
    return {
      set: set.set,
      live: play.live,
      status: Object.fromEntries(this.#inFileOrder(set).map(({ transfer, fate }) => [transfer.id, fate])),
      ...(Object.keys(late).length > 0 ? { late } : {}),
      own: Object.fromEntries(
        accounts.map(([account, home]) => [account, up(home) ? (spendable.get(home)!.get(account) ?? 0n) : null]),
      ),
      map: Object.fromEntries(
        [...spendable].map(([server, known]) => [server, up(server) ? Object.fromEntries(known) : null]),
      ),
      settled: Object.fromEntries(
        accounts.map(([account]) => [account, this.#settlement!.balances.get(account) ?? 0n]),
      ),
      pending,
      blocks: Object.fromEntries([...maps].map(([server, { height }]) => [server, up(server) ? height : null])),
    };
  }

  /** The ids of all queued transfers, from any client, in natural order of the accounts. */
  async #pendingIds(maps?: ReadonlyMap<NodeId, BalanceMap>): Promise<string[]> {
    const waiting: Transfer[] = [];
    for (const server of this.#view.servers) {
      const { balances } = maps?.get(server) ?? (await this.#view.balanceMap(server));
      if (!balances.some((balance) => balance.home === server && balance.pending > 0)) continue;
      const log = await this.#view.log(server, Number.MAX_SAFE_INTEGER);
      for (const transfer of log.pending) waiting.push(transfer);
    }
    return waiting.sort((a, b) => compareNatural(a.from, b.from)).map(({ id }) => this.shortId(id));
  }

  /**
   * Marks the transfers that have left their queue as executed. Returns those from earlier sets, and from earlier runs
   * on the same data.
   */
  #leaveQueues(
    set: TransactionSet,
    play: SetPlay,
    stillPending: ReadonlySet<string>,
  ): Record<string, TransferDisposition> {
    const late: Record<string, TransferDisposition> = {};
    for (const id of play.waited.map((wire) => this.shortId(wire))) {
      if (!stillPending.has(id) && !this.#played.has(id)) late[id] = 'consensus';
    }
    const ofThisSet = new Set(set.transfers.map(({ id }) => id));
    for (const played of this.#waiting.values()) {
      if (stillPending.has(played.transfer.id)) continue;
      this.#waiting.delete(played.transfer.id);
      played.fate = 'consensus';
      played.reason = '';
      const isOfThisSet = ofThisSet.has(played.transfer.id);
      if (!isOfThisSet) late[played.transfer.id] = 'consensus';
      this.#options.observer.leftQueue?.(played, isOfThisSet);
    }
    return late;
  }

  #inFileOrder(set: TransactionSet): PlayedTransfer[] {
    return set.transfers.flatMap(({ id }) => this.#played.get(id) ?? []);
  }
}
