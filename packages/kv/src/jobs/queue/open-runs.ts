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
  /** The create revision of its key. A run that is queued again gets another. */
  readonly place: number;
  /** When this process has first seen it. */
  readonly seenAt: number;
  /** Its key, as the watch has last shown it. */
  stored: KeyValue;
}

export interface OpenRunsListener {
  /** The list has changed. `ended` are the ids that have left it, and undefined if some may have come and gone unseen. */
  changed(ended: readonly string[] | undefined): void;
  /** The store has refused the list or the watch. Both are tried again. */
  refused(error: unknown): void;
}

/** Follows the runs of one job that have not ended, with one watch, until the client begins to close. */
export class OpenRuns {
  /** The revision of its first list; `Infinity` until then. */
  startRevision: number = Infinity;
  readonly #context: ClientContext;
  readonly #prefix: string;
  readonly #listener: OpenRunsListener;
  /** By id, in the order in which they were queued. */
  #runs = new Map<string, OpenRun>();

  constructor(context: ClientContext, prefix: string, listener: OpenRunsListener) {
    this.#context = context;
    this.#prefix = prefix;
    this.#listener = listener;
  }

  /** The run whose turn it is. Later runs queue behind it, so it stays the oldest for as long as it has its place. */
  get oldest(): OpenRun | undefined {
    const [oldest] = this.#runs.values();
    return oldest;
  }

  /** The run that has waited longest for another. */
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
        // This returns if it has missed events, after a compaction or a restore.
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

  /** Returns false, because the watch goes on. */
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

  /** Returns the known object, brought up to date, if the run has kept its place. */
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
