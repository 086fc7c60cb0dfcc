import { SynodError, type RegisterLayout, type SynodClient } from '@synod/client';
import type { News } from '../model/input.js';
import type { Answering } from './fetching.js';

/** A node that takes longer is asked again at its next report. */
const timeoutMs = 2_000;

/** Keeps the layout of the registers up to date. A node is asked when it is first seen, and when it logs a change. */
export class CurrentLayout {
  readonly #client: SynodClient;
  readonly #changed: (layout: RegisterLayout) => void;
  /** The addresses of the nodes that have been asked since their layout last changed. */
  readonly #asked = new Set<string>();
  readonly #closed = new AbortController();
  #layout: RegisterLayout | undefined;

  constructor(client: SynodClient, changed: (layout: RegisterLayout) => void) {
    this.#client = client;
    this.#changed = changed;
  }

  get layout(): RegisterLayout | undefined {
    return this.#layout;
  }

  /** Takes the news of a node whose latest reports are `server`. */
  heard(server: Answering, news: News): void {
    if (news.type === 'event' && news.event.kind.startsWith('layout-')) this.lost(server.address);
    if (!server.registers || this.#asked.has(server.address)) return;
    // A node without links may have missed a change.
    const { peers } = server.registers;
    const isAlone = peers.length > 0 && peers.every(({ linked }) => !linked);
    if (isAlone && this.#layout) return;
    this.#asked.add(server.address);
    void this.#ask(server.address);
  }

  lost(address: string): void {
    this.#asked.delete(address);
  }

  close(): void {
    this.#closed.abort();
  }

  async #ask(address: string): Promise<void> {
    const options = { signal: this.#closed.signal, timeoutMs };
    try {
      const layout = await this.#client.registers.layout(address, options);
      if (JSON.stringify(layout) === JSON.stringify(this.#layout)) return;
      const isKnown = ({ id }: { readonly id: string }) => this.#client.servers.some((known) => known.id === id);
      // Listing the tokens also makes the client learn the addresses of new nodes.
      if (!layout.nodes.every(isKnown)) await this.#client.tokens.list(options);
      if (this.#closed.signal.aborted) return;
      this.#layout = layout;
      this.#changed(layout);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.lost(address);
    }
  }
}
