import { closeSync, fdatasync, fdatasyncSync, fstatSync, openSync, readSync, statSync, writeSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { setImmediate as endOfTurn } from 'node:timers/promises';
import { promisify } from 'node:util';

/**
 * A disk that takes less than this on average, milliseconds, is waited for at once: to hand its work to another thread and
 * to hear of its end takes as long as the work itself. Nothing else is done meanwhile, so a slower one is not.
 */
const defaultQuickMs = 2;
/** How much of that average the last write makes that was waited for at once. */
const share = 0.1;
/**
 * What each write that is waited for elsewhere leaves of it, so that a disk which was slow for a moment is tried again. How long
 * such a write takes says little of the disk: to hear of its end it waits for whatever else this thread does.
 */
const remembered = 0.99;

/** So often it is seen whether others get their turn, and so long writes may then still follow one another, milliseconds. */
const turnMs = 5;

/** So often, at most, a write first looks whether the file is still in its place, milliseconds. */
const lookMs = 100;

const syncElsewhere = promisify(fdatasync);

/**
 * The descriptor of the file that this thread wrote to last. Where several stores take turns, as replicas within one process do, one that waited
 * for its disk would keep the others from theirs, and from all else: they wait elsewhere, all at the same time.
 */
let lastWritten: number | undefined;

export interface SyncedFileOptions {
  /** Makes it, with nothing in it. Default false. */
  readonly create?: boolean;
  /** Up to where a disk is quick, milliseconds. 0: none is; infinity: each. Default 2. */
  readonly quickMs?: number;
}

/** A file whose writes are durable when they have ended. One write is in flight at a time. */
export class SyncedFile {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #quickMs: number;
  #size: number;
  /** What a write that is waited for at once takes, milliseconds. */
  #mean = 0;
  /** What the last of them took. */
  #tookMs = 0;
  /** When it last began to watch for the end of a turn of the event loop, and whether that has come. */
  #watchedAt = -Infinity;
  #turnEnded = true;
  #lookedAt = -Infinity;

  /** Throws what `node:fs` throws. */
  constructor(path: string, { create = false, quickMs = defaultQuickMs }: SyncedFileOptions = {}) {
    this.#path = path;
    this.#descriptor = openSync(path, create ? 'w+' : 'r+');
    this.#quickMs = quickMs;
    this.#size = fstatSync(this.#descriptor).size;
  }

  get size(): number {
    return this.#size;
  }

  /** All of it. */
  read(): Buffer {
    const bytes = Buffer.alloc(this.#size);
    for (let at = 0; at < bytes.length;) {
      const read = readSync(this.#descriptor, bytes, at, bytes.length - at, at);
      if (read === 0) return bytes.subarray(0, at);
      at += read;
    }
    return bytes;
  }

  /**
   * Rejects with what `node:fs` says; the bytes may be there all the same, or a part of them. Rejects also if the file was removed, or
   * another one stands in its place: nobody would find them there.
   */
  async write(bytes: Uint8Array, at: number): Promise<void> {
    const start = performance.now();
    if (start - this.#lookedAt >= lookMs) this.#look(start);
    for (let done = 0; done < bytes.length;) {
      done += writeSync(this.#descriptor, bytes, done, bytes.length - done, at + done);
    }
    this.#size = Math.max(this.#size, at + bytes.length);
    const isAlone = lastWritten === undefined || lastWritten === this.#descriptor;
    lastWritten = this.#descriptor;
    const waitsHere = isAlone && this.#mean < this.#quickMs;
    if (!waitsHere) {
      this.#mean *= remembered;
      return syncElsewhere(this.#descriptor);
    }
    fdatasyncSync(this.#descriptor);
    const end = performance.now();
    // The shorter of two in a row: one alone may have waited for a core, and not for the disk.
    this.#mean += share * (Math.min(end - start, this.#tookMs) - this.#mean);
    this.#tookMs = end - start;
    if (this.#keepsOthersWaiting(end)) await endOfTurn();
  }

  #look(now: number): void {
    this.#lookedAt = now;
    const place = statSync(this.#path, { throwIfNoEntry: false });
    const { ino, dev } = fstatSync(this.#descriptor);
    if (place?.ino === ino && place.dev === dev) return;
    throw new Error(`${this.#path} was ${place ? 'replaced' : 'removed'} while it was in use`);
  }

  /** Whoever writes again as soon as a write has ended would keep everybody else from their turn for ever. */
  #keepsOthersWaiting(now: number): boolean {
    if (now - this.#watchedAt < turnMs) return false;
    if (!this.#turnEnded) return true;
    this.#watchedAt = now;
    this.#turnEnded = false;
    setImmediate(() => (this.#turnEnded = true));
    return false;
  }

  close(): void {
    if (lastWritten === this.#descriptor) lastWritten = undefined;
    closeSync(this.#descriptor);
  }
}
