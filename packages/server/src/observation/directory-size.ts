import { lstat, opendir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { realTime } from '@synod/kernel/internal/real-time';
import type { MetricFamily } from '@synod/metrics';

/** How long a request for `/metrics` waits for the directory's size to be measured. */
const waitMs = 1_000;

/**
 * The errors for which an entry is skipped. A compaction may delete a file at any time, and a volume's `lost+found` is
 * unreadable.
 */
const skippedErrors: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM']);

/** Measures the size of a data directory whenever the metrics are requested. */
export class DirectorySize {
  readonly #directory: string;
  readonly #measure: typeof bytesBelow;
  /** Scrapes share one measurement, so that they do not pile up behind a hung disk. */
  #measuring: Promise<void> | undefined;
  /** The last measured size. Undefined before the first measurement has ended, and after one that failed. */
  #bytes: number | undefined;

  constructor(directory: string, measure: typeof bytesBelow = bytesBelow) {
    this.#directory = resolve(directory);
    this.#measure = measure;
  }

  /**
   * Returns the directory's size as a metric, or the previous size if measuring takes longer than `waitMs`. Never
   * rejects.
   */
  async metrics(): Promise<MetricFamily[]> {
    this.#measuring ??= this.#refresh();
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<void>((giveUp) => {
      timer = realTime.setTimeout(() => giveUp(), waitMs);
    });
    await Promise.race([this.#measuring, late]);
    realTime.clearTimeout(timer);
    if (this.#bytes === undefined) return [];
    const help = 'The size of all files in the data directory';
    return [{ name: 'synod_data_directory_bytes', help, type: 'gauge', values: [{ value: this.#bytes }] }];
  }

  async #refresh(): Promise<void> {
    this.#bytes = await this.#measure(this.#directory).catch(() => undefined);
    this.#measuring = undefined;
  }
}

/**
 * Sums the sizes of all files below a directory, without following symbolic links. Handles one file at a time, which
 * leaves the rest of Node's thread pool to the store.
 */
async function bytesBelow(directory: string): Promise<number> {
  let bytes = 0;
  for await (const { name } of await opendir(directory)) {
    const path = join(directory, name);
    try {
      const stats = await lstat(path);
      if (stats.isDirectory()) bytes += await bytesBelow(path);
      else if (stats.isFile()) bytes += stats.size;
    } catch (error) {
      if (!skippedErrors.has((error as NodeJS.ErrnoException).code)) throw error;
    }
  }
  return bytes;
}
