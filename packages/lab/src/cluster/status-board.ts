import { SynodError, type NodeId } from '@synod/kernel';

/** The delay before a status stream that ended is reopened. */
const againMs = 20;

/** Keeps the latest status report of every running server, and lets callers wait for a state. */
export class StatusBoard<Report> {
  readonly #watch: (server: NodeId, signal: AbortSignal) => AsyncIterable<Report>;
  readonly #latest = new Map<NodeId, Report>();
  /** The servers whose stream is open. */
  readonly #answering = new Set<NodeId>();
  readonly #watches = new Map<NodeId, AbortController>();
  readonly #waiting = new Set<{ check(): void; giveUp(error?: SynodError): void }>();

  /** `watch` streams the reports of one server until the signal aborts. */
  constructor(watch: (server: NodeId, signal: AbortSignal) => AsyncIterable<Report>) {
    this.#watch = watch;
  }

  get(server: NodeId): Report | undefined {
    return this.#latest.get(server);
  }

  /** Whether the server's stream is open. Its latest report is kept when the stream ends. */
  isAnswering(server: NodeId): boolean {
    return this.#answering.has(server);
  }

  /** Follows a server from now on, until `forget`. */
  follow(server: NodeId): void {
    this.forget(server);
    const watch = new AbortController();
    this.#watches.set(server, watch);
    void this.#follow(server, watch.signal);
  }

  forget(server: NodeId): void {
    this.#watches.get(server)?.abort();
    this.#watches.delete(server);
    this.#latest.delete(server);
    this.#answering.delete(server);
    this.#check();
  }

  /**
   * Waits until every one of `servers` that is followed has given a report that satisfies `holds`. Rejects with
   * `SynodError` `unavailable` naming those that have not, after `withinMs`, and with `permission_denied` if a server denies its reports.
   */
  async until(
    servers: readonly NodeId[],
    holds: (report: Report, server: NodeId) => boolean,
    what: string,
    withinMs: number,
  ): Promise<void> {
    const missing = () =>
      servers.filter((server) => {
        if (!this.#watches.has(server)) return false;
        const report = this.#latest.get(server);
        return !report || !holds(report, server);
      });
    if (missing().length === 0) return;
    await new Promise<void>((resolve, reject) => {
      const finish = (error?: SynodError) => {
        clearTimeout(timer);
        this.#waiting.delete(waiting);
        if (error) reject(error);
        else resolve();
      };
      const late = () =>
        finish(new SynodError('unavailable', `${missing().join(', ')} did not ${what} within ${withinMs / 1000} s`));
      const timer = setTimeout(late, withinMs);
      const waiting = {
        check: () => {
          if (missing().length === 0) finish();
        },
        giveUp: (error = new SynodError('cancelled', 'the cluster is being stopped')) => finish(error),
      };
      this.#waiting.add(waiting);
    });
  }

  /** Stops following all servers, and rejects every wait with `cancelled`. */
  close(): void {
    for (const server of [...this.#watches.keys()]) this.forget(server);
    for (const waiting of [...this.#waiting]) waiting.giveUp();
  }

  #check(): void {
    for (const waiting of [...this.#waiting]) waiting.check();
  }

  async #follow(server: NodeId, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        for await (const report of this.#watch(server, signal)) {
          this.#latest.set(server, report);
          this.#answering.add(server);
          this.#check();
        }
      } catch (error) {
        // The server is starting or down, so keep retrying until `forget` is called.
        if (!(error instanceof SynodError)) throw error;
        if (error.code === 'permission_denied') {
          this.#answering.delete(server);
          for (const waiting of [...this.#waiting]) waiting.giveUp(error);
          return;
        }
      }
      if (signal.aborted) return;
      this.#answering.delete(server);
      await new Promise((resolve) => setTimeout(resolve, againMs));
    }
  }
}
