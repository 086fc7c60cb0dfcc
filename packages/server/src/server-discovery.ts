import type { InstanceDiscovery } from './internal/discovery/instance-discovery.js';

/**
 * Holds a server's `InstanceDiscovery`, which can start only after recovery. The listener and the links are built
 * earlier, and so refer to this holder.
 */
export class ServerDiscovery {
  /** The running discovery. Undefined until the store has recovered and `start` is called. */
  running: InstanceDiscovery | undefined;
  readonly #closed = new AbortController();

  start(discover: (signal: AbortSignal) => InstanceDiscovery): this {
    this.running = discover(this.#closed.signal);
    return this;
  }

  close(): void {
    this.running?.close();
    this.#closed.abort();
  }
}
