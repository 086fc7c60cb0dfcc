import { SynodError } from '@synod/kernel';
import { readError } from './errors.js';
import { fromTableKey } from './layout.js';
import type { Page } from './pages.js';
import { unseal } from './seal.js';
import { Spool, type SealedPage } from './spool.js';

/**
 * The most entries that are fetched from LevelDB in one call. Fetching them singly would cost more in calls than in
 * reading.
 */
const PAGE_ENTRIES = 1000;

/** An iterator of LevelDB. It holds a snapshot until it is closed. */
interface Cursor {
  nextv(size: number): Promise<SealedPage>;
  close(): Promise<void>;
}

/** Where a scan's next page comes from. Only the kind `snapshot` keeps a LevelDB snapshot open. */
type Source =
  | { readonly kind: 'snapshot'; readonly cursor: Promise<Cursor> }
  | { readonly kind: 'spool'; readonly spool: Spool }
  | { readonly kind: 'failed'; readonly error: SynodError }
  | { readonly kind: 'ended' };

/**
 * One scan of the table. It reads from a LevelDB snapshot until a write needs that snapshot closed (see `Table`). The
 * unread rest is then copied to a temporary file, the *spool*, and read from there. A scan that ends before the next
 * write to LevelDB needs no such file.
 */
export class TableScan implements AsyncIterable<Page> {
  readonly #directory: string;
  readonly #onClose: () => void;
  #source: Source;
  /** Reading, spooling and closing take turns, because all of them use the source. */
  #lastTurn: Promise<unknown> = Promise.resolve();
  #isClosing = false;

  /** `directory` is where the temporary file is created, if the scan has to give up its snapshot. */
  constructor(cursor: Promise<Cursor>, directory: string, onClose: () => void) {
    // Avoid an unhandled rejection. If the cursor cannot be opened, the first read reports the error.
    cursor.catch(() => {});
    this.#source = { kind: 'snapshot', cursor };
    this.#directory = directory;
    this.#onClose = onClose;
  }

  /**
   * Yields the pages in key order. The next page is fetched in the background while the caller handles the current one.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<Page> {
    let next = this.#nextPage();
    try {
      for (let page = await next; page.length > 0; page = await next) {
        next = this.#nextPage();
        yield page.map(([key, sealed]) => [fromTableKey(key), unseal(key, sealed)] as const);
      }
    } catch (error) {
      throw readError('the table', error);
    } finally {
      await this.close();
    }
  }

  /** Resolves when the scan holds no snapshot. If the rest cannot be spooled, the scan fails, and the store does not. */
  releaseSnapshot(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#source.kind !== 'snapshot') return;
      const { cursor } = this.#source;
      const rest = await this.#spool(cursor).catch((cause: unknown) => this.#failure(cause));
      await this.#replaceSource(rest);
    });
  }

  /**
   * Frees the snapshot or the spool. The iterator fetches one page ahead, and may still deliver the page that it has
   * already requested. Its next request fails with `reason`, or ends the iteration if no reason is given.
   */
  close(reason?: SynodError): Promise<void> {
    this.#isClosing = true;
    return this.#inTurn(async () => {
      await this.#replaceSource(reason ? { kind: 'failed', error: reason } : { kind: 'ended' });
      this.#onClose();
    });
  }

  #nextPage(): Promise<SealedPage> {
    return this.#inTurn(async () => {
      const source = this.#source;
      switch (source.kind) {
        case 'snapshot':
          return (await source.cursor).nextv(PAGE_ENTRIES);
        case 'spool':
          return source.spool.next();
        case 'failed':
          throw source.error;
        case 'ended':
          return [];
      }
    });
  }

  async #spool(opening: Promise<Cursor>): Promise<Source> {
    const cursor = await opening;
    let page = await cursor.nextv(PAGE_ENTRIES);
    if (page.length === 0) return { kind: 'ended' };
    const spool = await Spool.create(this.#directory);
    try {
      // Stop copying if the scan is about to close, because the rest would never be read.
      while (page.length > 0 && !this.#isClosing) {
        await spool.append(page);
        page = await cursor.nextv(PAGE_ENTRIES);
      }
      return { kind: 'spool', spool };
    } catch (error) {
      await spool.close();
      throw error;
    }
  }

  #failure(cause: unknown): Source {
    const isFileError = (cause as NodeJS.ErrnoException).syscall !== undefined;
    if (!isFileError) return { kind: 'failed', error: readError('the table', cause) };
    const message = `cannot keep a copy of the store in ${this.#directory} for a slow reader: ${(cause as Error).message}`;
    return { kind: 'failed', error: new SynodError('storage_failed', message, { cause }) };
  }

  async #replaceSource(next: Source): Promise<void> {
    const former = this.#source;
    this.#source = next;
    if (former.kind === 'spool') await former.spool.close();
    if (former.kind !== 'snapshot') return;
    // A cursor that failed to open has no snapshot to release.
    const cursor = await former.cursor.catch(() => undefined);
    await cursor?.close();
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastTurn.then(work);
    this.#lastTurn = result.catch(() => {});
    return result;
  }
}
