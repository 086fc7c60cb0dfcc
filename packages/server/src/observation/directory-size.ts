import { lstat, opendir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { realTime } from '@synod/kernel/internal/real-time';
import type { MetricFamily } from '@synod/metrics';

/** How long a scrape waits for a measurement. */
const waitMs = 1_000;

/** A compaction deletes files at any time, and the `lost+found` of a volume is closed to the server. */
const skippedErrors: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM']);

/** Measures a data directory when it is scraped. */
export class DirectorySize {
  readonly #directory: string;
  readonly #measure: typeof bytesBelow;
  /** Scrapes share one measurement, so that they do not pile up behind a hung disk. */
  #measuring: Promise<void> | undefined;
  /** Undefined before the first measurement has ended, and after one that failed. */
  #bytes: number | undefined;

  constructor(directory: string, measure: typeof bytesBelow = bytesBelow) {
    this.#directory = resolve(directory);
    this.#measure = measure;
  }

  /** Never rejects. If the measurement takes too long, this has the result of the previous one. */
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

/** Takes one file at a time, which leaves the rest of the thread pool to the store. Follows no symbolic link. */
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
