import type { ClientContext } from '../../client/context.js';
import { keysOf, rangeOf, type Keys } from '../../protocol/requests.js';
import { scan, untilEvents } from '../../protocol/scans.js';
import { sleepUnless } from '../../common/signals.js';
import { isTransient } from '../../protocol/errors.js';
import { EventType, type Event, type KeyValue } from '../../protocol/protocol.js';

const retryMs = { afterOutage: 200, afterRefusal: 5_000 };

/** A run that has not ended. */
export interface OpenRun {
  readonly id: string;
  /** The create revision of the run's key, which orders the queue. A run that is queued again gets a new one. */
  readonly place: number;
  /** When this process first saw the run, on its monotonic clock. */
  readonly seenAt: number;
  /** The run's key and value, as the watch has last shown it. */
  stored: KeyValue;
}

export interface OpenRunsListener {
  /**
   * The list may have changed. `ended` are the ids that have left it, and undefined if some may have come and gone
   * unseen.
   */
  changed(ended: readonly string[] | undefined): void;
  /** The store has refused the list or the watch. Both are tried again. */
  refused(error: unknown): void;
}

/** Follows the runs of one job that have not ended, with one watch, until the worker begins to stop. */
export class OpenRuns {
  /** The revision of the first listing of the runs; `Infinity` until then. */
  startRevision: number = Infinity;
  readonly #context: ClientContext;
  readonly #prefix: string;
  readonly #listener: OpenRunsListener;
  /** The open runs by id, in the order in which they were queued. */
  #runs = new Map<string, OpenRun>();

  constructor(context: ClientContext, prefix: string, listener: OpenRunsListener) {
    this.#context = context;
    this.#prefix = prefix;
    this.#listener = listener;
  }

  /** The run at the head of the queue. It stays there until its key is deleted, because new runs queue behind it. */
  get oldest(): OpenRun | undefined {
    const [oldest] = this.#runs.values();
    return oldest;
  }

  /** The second run in the queue, which has waited longest behind another. */
  get next(): OpenRun | undefined {
    const [, next] = this.#runs.values();
    return next;
  }

  get size(): number {
    return this.#runs.size;
  }

  has(id: string): boolean {
    return this.#runs.has(id);
  }

  async follow(): Promise<void> {
    const { backend, clock, draining: signal } = this.#context;
    const keys = keysOf(this.#prefix, true);
    while (!signal.aborted) {
      try {
        const revision = await this.#list(keys);
        // The watch returns if it may have missed events, after a compaction or a restore. The loop then lists the runs
        // again.
        await untilEvents(backend, keys, revision, signal, (events) => this.#take(events, revision));
      } catch (error) {
        if (signal.aborted) return;
        if (!isTransient(error)) this.#listener.refused(error);
        await sleepUnless(clock, isTransient(error) ? retryMs.afterOutage : retryMs.afterRefusal, signal);
      }
    }
  }

  async #list(keys: Keys): Promise<number> {
    const { backend, draining: signal } = this.#context;
    const { kvs, revision } = await scan(backend, rangeOf(keys), { signal });
    this.startRevision = Math.min(this.startRevision, revision);
    const runs = kvs.map((kv) => this.#runOf(kv)).sort((a, b) => a.place - b.place);
    this.#runs = new Map(runs.map((run) => [run.id, run]));
    this.#listener.changed(undefined);
    return revision;
  }

  /**
   * Applies the events after revision `listedAt` to the runs. Always returns false, which tells `untilEvents` to keep
   * watching.
   */
  #take(events: readonly Event[], listedAt: number): boolean {
    const ended: string[] = [];
    for (const { type, kv } of events) {
      if (kv!.modRevision <= listedAt) continue;
      const run = this.#runOf(kv!);
      if (type === EventType.PUT) {
        this.#runs.set(run.id, run);
      } else {
        this.#runs.delete(run.id);
        ended.push(run.id);
      }
    }
    this.#listener.changed(ended);
    return false;
  }

  /**
   * Returns the `OpenRun` for a key. A known run with the same create revision keeps its object, because the worker
   * compares runs by identity.
   */
  #runOf(stored: KeyValue): OpenRun {
    const { key, createRevision } = stored;
    const id = key.toString().slice(this.#prefix.length);
    const place = Number(createRevision);
    const known = this.#runs.get(id);
    if (known?.place !== place) return { id, place, seenAt: this.#context.clock.now(), stored };
    known.stored = stored;
    return known;
  }
}
