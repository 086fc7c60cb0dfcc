import { SynodError, type LedgerBlock, type SynodClient } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import type { Want } from '../feed.js';
import type { Answering, Fetching } from './fetching.js';
import { Refresh } from './refresh.js';

type Range = Pick<Extract<Want, { readonly type: 'blocks' }>, 'from' | 'to'>;

/** How long a server may take to return one screen of blocks. */
const timeoutMs = 5_000;

/** Fetches the blocks that are wanted, from the server with the longest chain; if that goes away, from the next. */
export class BlockRange implements Fetching {
  readonly #client: SynodClient;
  readonly #deliver: (server: NodeId, blocks: readonly LedgerBlock[]) => void;
  readonly #servers: ReadonlyMap<NodeId, Answering>;
  readonly #refresh = new Refresh(() => this.#fetch());
  /** Undefined once it has been delivered. */
  #wanted: Range | undefined;
  #inFlight: { readonly range: Range; readonly abort: AbortController } | undefined;

  /** `servers` is a live map of the responding servers. `deliver` receives the fetched blocks. */
  constructor(
    client: SynodClient,
    servers: ReadonlyMap<NodeId, Answering>,
    deliver: (server: NodeId, blocks: readonly LedgerBlock[]) => void,
  ) {
    this.#client = client;
    this.#servers = servers;
    this.#deliver = deliver;
  }

  /** A fetch in flight continues if part of its range is still wanted. */
  want(range: Range): void {
    this.#wanted = range;
    const inFlight = this.#inFlight;
    if (inFlight && (inFlight.range.to < range.from || inFlight.range.from > range.to)) inFlight.abort.abort();
    this.#request();
  }

  /** A server may now have the blocks that none had before. */
  reported(): void {
    this.#request();
  }

  /** Does nothing, because a fetch from a lost server fails by itself. */
  lost(): void {}

  close(): void {
    this.#wanted = undefined;
    this.#inFlight?.abort.abort();
    this.#refresh.close();
  }

  #request(): void {
    if (this.#wanted && this.#holdersOf(this.#wanted).length > 0) this.#refresh.changed();
  }

  /** The servers that have at least the first block of the range, longest chain first. */
  #holdersOf({ from }: Range): Answering[] {
    const holders = [...this.#servers.values()].filter((server) => heightOf(server) >= from);
    return holders.sort((a, b) => heightOf(b) - heightOf(a));
  }

  async #fetch(): Promise<void> {
    const range = this.#wanted;
    if (!range) return;
    const abort = new AbortController();
    this.#inFlight = { range, abort };
    const limit = range.to - range.from + 1;
    for (const { id, address } of this.#holdersOf(range)) {
      try {
        const blocks: LedgerBlock[] = [];
        const options = { signal: abort.signal, timeoutMs };
        for await (const block of this.#client.ledger.blocks(address, { from: range.from, limit }, options)) {
          blocks.push(block);
        }
        if (abort.signal.aborted) break;
        this.#deliver(id, blocks);
        if (this.#wanted === range && blocks.length === limit) this.#wanted = undefined;
        break;
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        if (abort.signal.aborted) break;
      }
    }
    this.#inFlight = undefined;
  }
}

function heightOf({ ledger }: Answering): number {
  return ledger?.status.height ?? 0;
}
