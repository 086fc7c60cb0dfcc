import type { KeyRange, Storage, StorageWrite } from '../ports.js';
import type { DiskEpoch } from '../disk/disk-state.js';
import { realTime } from '../real-time.js';

/** Storage in memory: for embedding without a disk, and for tests. As durable as the process. */
export class MemoryStorage implements Storage {
  readonly opening: DiskEpoch;
  readonly #values: Map<string, Uint8Array>;
  #lastNumber: number;
  /** The number of the last write, including those in flight. */
  #lastStarted: number;
  #pending = 0;
  #drained: (() => void) | undefined;

  /**
   * @param previous - Opens the same disk again, as after a restart, with the writes that were in flight. Later writes
   *   to `previous` do not reach it.
   */
  constructor(previous?: MemoryStorage) {
    this.#values = new Map(previous ? previous.#values : []);
    this.#lastNumber = this.#lastStarted = previous ? previous.#lastStarted : 0;
    this.opening = {
      disk: previous?.opening.disk ?? crypto.randomUUID(),
      incarnation: crypto.getRandomValues(new BigUint64Array(1))[0]!,
      recovered: this.#lastNumber,
    };
  }

  get lastNumber(): number {
    return this.#lastNumber;
  }

  write(batch: readonly StorageWrite[], done: (error?: Error) => void): void {
    for (const { key, value } of batch) {
      if (value === undefined) this.#values.delete(key);
      else this.#values.set(key, new Uint8Array(value)); // or it would keep all that its group shares
    }
    if (batch.length > 0) this.#lastStarted++;
    this.#pending++;
    realTime.queueMicrotask(() => {
      this.#pending--;
      if (batch.length > 0) this.#lastNumber++;
      done();
      if (this.#pending === 0) this.#drained?.();
    });
  }

  get(key: string): Uint8Array | undefined {
    const value = this.#values.get(key);
    return value && new Uint8Array(value);
  }

  scan(range: KeyRange): AsyncIterable<readonly [string, Uint8Array]> {
    // The moment is that of the call: a generator would look only when it is first asked.
    const keys = [...this.#values.keys()].filter((key) => key >= range.from && key < range.to).sort();
    return present(keys.map((key) => [key, this.get(key)!] as const));
  }

  async close(): Promise<void> {
    if (this.#pending > 0) await new Promise<void>((resolve) => (this.#drained = resolve));
  }
}

async function* present<T>(entries: readonly T[]): AsyncGenerator<T> {
  for (const entry of entries) yield entry;
}
