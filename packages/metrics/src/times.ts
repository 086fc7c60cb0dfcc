// Imports only this class: the whole library is 45 modules, which every server would load at its start.
import histogram from 'hdr-histogram-js/dist/Int32Histogram.js';

/** Node's default import of a CommonJS module is the object of its exports. Bun's is the `default` of that object. */
const Histogram = typeof histogram === 'function' ? histogram : histogram.default;

const MICROSECONDS = 1000;
/**
 * Nearly all durations are below this many microseconds. Counting them in a plain array until they are read is faster.
 */
const SHORT = 1 << 14;
const [LEAST, GREATEST_AT_FIRST, DIGITS] = [1, 2, 3];

/**
 * Durations in milliseconds, kept in a histogram of microseconds: recording allocates nothing, and quantiles are
 * right to three digits whatever the range (http://hdrhistogram.org).
 */
export class Times {
  readonly #histogram = new Histogram(LEAST, GREATEST_AT_FIRST, DIGITS);
  /** What is not in the histogram yet: how often each number of microseconds was recorded. */
  readonly #short = new Uint32Array(SHORT);
  /** Whether `#short` holds any counts. */
  #isUnsettled = false;
  #count = 0;
  #totalMs = 0;

  constructor() {
    this.#histogram.autoResize = true;
  }

  record(ms: number): void {
    const microseconds = Math.max(0, Math.round(ms * MICROSECONDS));
    if (microseconds < SHORT) {
      this.#short[microseconds]!++;
      this.#isUnsettled = true;
    } else {
      this.#histogram.recordValue(microseconds);
    }
    this.#count++;
    this.#totalMs += ms;
  }

  /** Adds what another one recorded, perhaps in another process. */
  add({ counts, totalMs }: RecordedTimes): void {
    for (const [value, count] of counts) {
      this.#histogram.recordValueWithCount(value, count);
      this.#count += count;
    }
    this.#totalMs += totalMs;
  }

  /** All that was recorded, as plain data. */
  recorded(): RecordedTimes {
    this.#settle();
    const counts: [number, number][] = [];
    const values = this.#histogram.recordedValuesIterator;
    values.reset();
    while (values.hasNext()) {
      const { valueIteratedTo, countAtValueIteratedTo } = values.next();
      counts.push([valueIteratedTo, countAtValueIteratedTo]);
    }
    return { counts, totalMs: this.#totalMs };
  }

  get count(): number {
    return this.#count;
  }

  get totalMs(): number {
    return this.#totalMs;
  }

  /** 0 if nothing was recorded. */
  get meanMs(): number {
    return this.#count === 0 ? 0 : this.#totalMs / this.#count;
  }

  get p50Ms(): number {
    return this.quantileMs(50);
  }

  get p99Ms(): number {
    return this.quantileMs(99);
  }

  get maxMs(): number {
    return this.quantileMs(100);
  }

  /** The duration at a percentile from 0 to 100; 0 if nothing was recorded. */
  quantileMs(percentile: number): number {
    this.#settle();
    return this.#count === 0 ? 0 : this.#histogram.getValueAtPercentile(percentile) / MICROSECONDS;
  }

  #settle(): void {
    if (!this.#isUnsettled) return;
    this.#isUnsettled = false;
    for (let microseconds = 0; microseconds < SHORT; microseconds++) {
      const count = this.#short[microseconds]!;
      if (count > 0) this.#histogram.recordValueWithCount(microseconds, count);
    }
    this.#short.fill(0);
  }
}

/** What `Times` recorded, to be sent between processes. */
export interface RecordedTimes {
  /** Microseconds, right to three digits, and how often. */
  readonly counts: readonly (readonly [microseconds: number, count: number])[];
  readonly totalMs: number;
}
