import { randomBytes } from 'node:crypto';
import { compareNatural, SynodError, type NodeId } from '@synod/kernel';
import { showTransfer, type AccountId, type BalanceMap, type ShortPolicy, type Transfer } from '@synod/ledger';
import type { TransactionFile, TransactionSet } from '@synod/ledger/file';
import { homeIsDown } from '@synod/ledger/internal/pending-reasons';
import { SetPlay } from '@synod/ledger/internal/set-play';
import { LedgerView, type LedgerCluster } from '@synod/lab';
import { locateMoney, type Money } from './money.js';
import {
  transferRow,
  type TransferDisposition,
  type PlayedTransfer,
  type PlayObserver,
  type TransferRow,
} from './played-transfer.js';
import { presentReasons } from './present-reasons.js';
import type { SetResult } from './run-result.js';
import { Settlement } from './settlement.js';

export interface PlayerOptions {
  readonly short: ShortPolicy;
  readonly concurrent: boolean;
  readonly observer: PlayObserver;
  /** @internal How previews call the file. */
  readonly fileName?: string;
}

/** Where the money is after a set, and why transfers are pending. */
interface StateAfterSet {
  readonly money: Money;
  readonly waiting: readonly TransferRow[];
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
  #standing: StateAfterSet | undefined;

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

  /** @internal */
  get fileName(): string | undefined {
    return this.#options.fileName;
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

  /** @internal As of the end of the last set; undefined before the first. */
  get standing(): StateAfterSet | undefined {
    return this.#standing;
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
    const stillPending = new Set((await this.#pendingRows(this.#waitingHomes())).map(({ id }) => id));
    const ofLastSet = new Set(this.#file.sets[this.#next - 1]?.transfers.map(({ id }) => id));
    for (const played of this.pending) {
      const { id, from } = played.transfer;
      if (stillPending.has(id) || !this.#cluster.isRunning(this.#cluster.homes.get(from)!)) continue;
      await this.#noteLeftQueue(played, ofLastSet.has(id));
    }
  }

  /** @internal The file's pending transfers with their current reasons. The observer receives them too. */
  async explainPending(): Promise<TransferRow[]> {
    const rows = await this.#pendingRows(this.#waitingHomes());
    const reasons = new Map(rows.map(({ id, reason }) => [id, reason]));
    const explained = this.pending.flatMap((played) => {
      const home = this.#cluster.homes.get(played.transfer.from)!;
      const reason = this.#cluster.isRunning(home) ? reasons.get(played.transfer.id) : homeIsDown(home);
      return reason === undefined ? [] : [{ ...transferRow(played), reason }];
    });
    this.#options.observer.stillPending?.(explained);
    return explained;
  }

  /** The running homes of the file's pending transfers. Reading the disk of a crashed one could hinder its restart. */
  #waitingHomes(): NodeId[] {
    const homes = new Set(this.pending.map(({ transfer }) => this.#cluster.homes.get(transfer.from)!));
    return this.#cluster.running([...homes]);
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
    const withQueues = [...maps].filter(([, { balances }]) => balances.some((balance) => balance.pending > 0));
    const waiting = await this.#pendingRows(withQueues.map(([server]) => server));
    const pending = waiting.map(({ id }) => id);
    for (const { balances } of maps.values()) this.#cluster.addAccounts(balances);
    this.#settlement ??= new Settlement(await this.#view.initialBalances());
    await this.#settlement.update(this.#view);
    this.#standing = { money: locateMoney(this.#cluster, maps, this.#settlement), waiting };
    const late = await this.#leaveQueues(set, play, new Set(pending));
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

  /** The transfers that are queued on these servers, from any client, in natural order of the accounts. */
  async #pendingRows(servers: readonly NodeId[]): Promise<TransferRow[]> {
    const waiting: { transfer: Transfer; reason: string }[] = [];
    for (const server of servers) {
      const log = await this.#view.log(server, Number.MAX_SAFE_INTEGER);
      const reasons = await presentReasons(log, this.#cluster, this.#view);
      for (const [i, transfer] of log.pending.entries()) waiting.push({ transfer, reason: reasons[i]! });
    }
    waiting.sort((a, b) => compareNatural(a.transfer.from, b.transfer.from));
    return waiting.map(({ transfer, reason }) => {
      return { id: this.shortId(transfer.id), transfer: showTransfer(transfer), fate: 'pending', reason };
    });
  }

  /**
   * Records the outcomes of the transfers that have left their queue. Returns those from earlier sets, and from earlier
   * runs on the same data.
   */
  async #leaveQueues(
    set: TransactionSet,
    play: SetPlay,
    stillPending: ReadonlySet<string>,
  ): Promise<Record<string, TransferDisposition>> {
    const late: Record<string, TransferDisposition> = {};
    for (const { id: wireId, from } of play.waited) {
      const id = this.shortId(wireId);
      if (stillPending.has(id) || this.#played.has(id)) continue;
      const { fate } = await this.#outcomeAfterQueue(from, wireId);
      late[id] = fate;
    }
    const ofThisSet = new Set(set.transfers.map(({ id }) => id));
    for (const played of this.#waiting.values()) {
      if (stillPending.has(played.transfer.id)) continue;
      const isOfThisSet = ofThisSet.has(played.transfer.id);
      await this.#noteLeftQueue(played, isOfThisSet);
      if (!isOfThisSet) late[played.transfer.id] = played.fate;
    }
    return late;
  }

  async #noteLeftQueue(played: PlayedTransfer, isOfLatestSet: boolean): Promise<void> {
    const { id, from } = played.transfer;
    const { fate, reason } = await this.#outcomeAfterQueue(from, this.#prefix + id);
    this.#waiting.delete(id);
    played.fate = fate;
    played.reason = reason;
    this.#options.observer.leftQueue?.(played, isOfLatestSet);
  }

  /**
   * A transfer leaves its queue when it is paid, or when any client withdraws it, so its home is asked which of the two
   * has happened. A crashed home cannot be asked, and the transfer then counts as paid.
   */
  async #outcomeAfterQueue(from: AccountId, wireId: string): Promise<Pick<PlayedTransfer, 'fate' | 'reason'>> {
    const isHomeRunning = this.#cluster.isRunning(this.#cluster.homes.get(from)!);
    const found = isHomeRunning ? await this.#cluster.ledger.lookup(from, wireId) : undefined;
    if (found?.status === 'rejected') return { fate: 'rejected', reason: found.reason };
    return { fate: 'consensus', reason: '' };
  }

  #inFileOrder(set: TransactionSet): PlayedTransfer[] {
    return set.transfers.flatMap(({ id }) => this.#played.get(id) ?? []);
  }
}
