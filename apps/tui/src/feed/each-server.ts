import { SynodError } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import type { Answering, Fetching } from './fetching.js';
import { Refresh } from './refresh.js';

export interface EachServerOptions {
  /** A summary of the server's report. It is fetched from again when this changes, and never if it is undefined. */
  readonly versionOf: (server: Answering) => string | undefined;
  /** Fetches from the server and delivers the result. */
  readonly fetch: (server: Answering, signal: AbortSignal) => Promise<void>;
  /** The longest pause between two fetches from one server. */
  readonly maxRestMs?: number | undefined;
}

interface Asked {
  /** With its latest reports. */
  server: Answering;
  version: string | undefined;
  readonly refresh: Refresh;
  readonly lost: AbortController;
}

/** Fetches data from every server at once, and again whenever a server's report shows a change. */
export class EachServer implements Fetching {
  readonly #options: EachServerOptions;
  readonly #asked = new Map<NodeId, Asked>();

  constructor(options: EachServerOptions) {
    this.#options = options;
  }

  reported(server: Answering): void {
    const version = this.#options.versionOf(server);
    if (version === undefined) return;
    const asked = this.#asked.get(server.id) ?? this.#add(server);
    asked.server = server;
    if (asked.version === version) return;
    asked.version = version;
    asked.refresh.changed();
  }

  lost(id: NodeId): void {
    const asked = this.#asked.get(id);
    asked?.lost.abort();
    asked?.refresh.close();
    this.#asked.delete(id);
  }

  close(): void {
    for (const id of this.#asked.keys()) this.lost(id);
  }

  #add(server: Answering): Asked {
    const lost = new AbortController();
    const refresh = new Refresh(async () => {
      try {
        await this.#options.fetch(asked.server, lost.signal);
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        // Retry at the next report.
        asked.version = undefined;
      }
    }, this.#options.maxRestMs);
    const asked: Asked = { server, version: undefined, refresh, lost };
    this.#asked.set(server.id, asked);
    return asked;
  }
}
