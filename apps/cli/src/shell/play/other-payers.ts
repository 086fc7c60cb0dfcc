import type { LedgerCluster } from '@synod/lab';
import type { LocalLog, Transfer } from '@synod/ledger';
import type { Player } from './player.js';

/** Finds out whether anyone but the transaction file has made a transfer in this run. */
export class OtherPayers {
  readonly #cluster: LedgerCluster;
  readonly #player: Player | undefined;
  /** The transfers that an earlier run on the same data has left in logs and queues. */
  #inherited: ReadonlySet<string> = new Set();
  /** The blocks up to this height need no further look. */
  #height = 0;
  #haveAppeared = false;

  constructor(cluster: LedgerCluster, player: Player | undefined) {
    this.#cluster = cluster;
    this.#player = player;
  }

  /** Takes the logs of all servers at the start of the run. */
  beginWith(logs: readonly LocalLog[]): void {
    this.#inherited = new Set(logs.flatMap(transfersIn).map(keyOf));
    this.#height = Math.max(0, ...logs.map(({ height }) => height));
  }

  /** The menu has moved money, which needs no search. */
  noteMenu(): void {
    this.#haveAppeared = true;
  }

  /** Searches these logs, and the blocks that are new since the last search. */
  async haveAppeared(logs: readonly LocalLog[], timeoutMs: number): Promise<boolean> {
    this.#haveAppeared ||= logs.flatMap(transfersIn).some((transfer) => this.#isOfOther(transfer));
    for (const { server, height } of logs) {
      if (this.#haveAppeared || height <= this.#height) continue;
      for await (const block of this.#cluster.ledger.blocks(server, { from: this.#height + 1 }, { timeoutMs })) {
        this.#haveAppeared ||= block.entries.some(({ value }) => this.#isOfOther(value));
        this.#height = block.height;
      }
    }
    return this.#haveAppeared;
  }

  #isOfOther(transfer: Transfer): boolean {
    const isOpening = transfer.from === transfer.to;
    const isOfFile = this.#player !== undefined && this.#player.shortId(transfer.id) !== transfer.id;
    return !isOpening && !isOfFile && !this.#inherited.has(keyOf(transfer));
  }
}

/** An id is unique only within its paying account. */
export function keyOf({ from, id }: Pick<Transfer, 'from' | 'id'>): string {
  return JSON.stringify([from, id]);
}

function transfersIn({ entries, pending }: LocalLog): Transfer[] {
  return [...entries.map(({ value }) => value), ...pending];
}
