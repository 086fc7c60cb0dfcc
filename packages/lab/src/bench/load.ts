import type { SynodError } from '@synod/kernel';
import { Times, type RecordedTimes } from '@synod/metrics';
import type { Subject } from './subject.js';

export interface LoadOptions {
  /** The limit on operations in flight. */
  readonly inFlight: number;
  /** Arrivals per second. If undefined, the next operation begins when one ends. */
  readonly rate: number | undefined;
}

/** What a load did between `measure` and `stop`, as plain data. */
export interface LoadResult {
  readonly seconds: number;
  /** Latencies of successful operations, by kind. */
  readonly times: Readonly<Record<string, RecordedTimes>>;
  /** How many failed, by code. */
  readonly failed: Readonly<Record<string, number>>;
  /** At a fixed rate: the operations that were due but had not begun at the end. */
  readonly waiting: number;
  readonly counters: Readonly<Record<string, number>>;
}

/** How often to check for due arrivals at a fixed rate. */
const tickMs = 1;
/** A pause after each failure, so that a server that refuses at once is not flooded. */
const afterFailureMs = 10;

/**
 * Keeps operations in flight. At a fixed rate, latency counts from when an operation was due, not from when it began,
 * because a stalled server delays all that would have arrived meanwhile. (Gil Tene, *How NOT to Measure Latency*:
 * coordinated omission.)
 */
export class Load {
  readonly #subject: Subject;
  readonly #options: LoadOptions;
  #times = new Map<string, Times>();
  #failed = new Map<string, number>();
  #counters: Readonly<Record<string, number>> = {};
  /** Operations in flight, including failed ones during their pause. */
  #inFlight = 0;
  /** At a fixed rate: how many were due so far, and how many of these have begun. */
  #arrived = 0;
  #begun = 0;
  #startedAt = 0;
  #measuredFrom = 0;
  #state: 'running' | 'measuring' | 'stopped' = 'running';
  #ticker: NodeJS.Timeout | undefined;
  #idle: (() => void) | undefined;
  /** Operations that have begun and not ended, and how many of them began before `measure`. */
  #open = 0;
  #earlier = 0;
  /** Whether an operation that began after `measure` has ended. */
  #hasLater = false;
  #sampled = Promise.resolve();
  #onSampled = (): void => {};

  constructor(subject: Subject, options: LoadOptions) {
    this.#subject = subject;
    this.#options = options;
  }

  start(): void {
    this.#startedAt = performance.now();
    if (this.#options.rate === undefined) this.#fill();
    else this.#tick(this.#options.rate);
  }

  /** Starts counting the operations that end. */
  measure(): void {
    this.#times = new Map();
    this.#failed = new Map();
    this.#counters = this.#subject.counters?.() ?? {};
    this.#state = 'measuring';
    this.#measuredFrom = performance.now();
    this.#earlier = this.#open;
    this.#sampled = new Promise((resolve) => (this.#onSampled = resolve));
  }

  /**
   * Resolves when every operation that was in flight at `measure` has ended, and one that began later. A
   * measurement that stopped before that would lack the slowest operations, or be empty.
   */
  sampled(): Promise<void> {
    return this.#sampled;
  }

  /** Stops counting, and resolves when nothing is in flight. */
  async stop(): Promise<LoadResult> {
    const seconds = (performance.now() - this.#measuredFrom) / 1000;
    this.#state = 'stopped';
    clearTimeout(this.#ticker);
    const now = this.#subject.counters?.() ?? {};
    const counters = Object.fromEntries(
      Object.entries(now).map(([name, count]) => [name, count - (this.#counters[name] ?? 0)]),
    );
    if (this.#inFlight > 0) await new Promise<void>((resolve) => (this.#idle = resolve));
    const times = Object.fromEntries([...this.#times].map(([kind, recorded]) => [kind, recorded.recorded()]));
    return { seconds, times, failed: Object.fromEntries(this.#failed), waiting: this.#arrived - this.#begun, counters };
  }

  #fill(): void {
    while (this.#inFlight < this.#options.inFlight) this.#begin(performance.now());
  }

  #tick(rate: number): void {
    this.#arrived = 1 + Math.floor(((performance.now() - this.#startedAt) * rate) / 1000);
    while (this.#inFlight < this.#options.inFlight && this.#begun < this.#arrived) this.#beginDue(rate);
    this.#ticker = setTimeout(() => this.#tick(rate), tickMs);
  }

  #beginDue(rate: number): void {
    this.#begin(this.#startedAt + (this.#begun++ * 1000) / rate);
  }

  #begin(since: number): void {
    this.#inFlight++;
    this.#open++;
    const isEarlier = this.#state === 'running';
    this.#subject.begin((kind, error) => {
      this.#open--;
      if (this.#state === 'measuring') {
        if (isEarlier) this.#earlier--;
        else this.#hasLater = true;
        if (this.#earlier === 0 && this.#hasLater) this.#onSampled();
      }
      this.#ended(since, kind, error);
    });
  }

  #ended(since: number, kind: string, error: SynodError | undefined): void {
    const now = performance.now();
    if (this.#state === 'measuring') {
      if (error) this.#failed.set(error.code, (this.#failed.get(error.code) ?? 0) + 1);
      else this.#timesOf(kind).record(now - since);
    }
    if (error && this.#state !== 'stopped') setTimeout(() => this.#next(performance.now()), afterFailureMs);
    else this.#next(now);
  }

  #next(now: number): void {
    this.#inFlight--;
    if (this.#state === 'stopped') {
      if (this.#inFlight === 0) this.#idle?.();
    } else if (this.#options.rate === undefined) {
      this.#begin(now);
    } else if (this.#begun < this.#arrived) {
      this.#beginDue(this.#options.rate);
    }
  }

  #timesOf(kind: string): Times {
    let times = this.#times.get(kind);
    if (!times) this.#times.set(kind, (times = new Times()));
    return times;
  }
}
