import {
  closeSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  openSync,
  readSync,
  statSync,
  write,
  writeSync,
  type Stats,
} from 'node:fs';
import { stat } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { promisify } from 'node:util';
import { systemClock } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { diskTime } from '../disk-time.js';

/**
 * A disk that takes less than this on average, milliseconds, is waited for at once: to hand its work to another thread and
 * to hear of its end takes as long as the work itself. Nothing else is done meanwhile, so a slower one is not.
 */
const defaultQuickMs = 2;
/** The weight of the last write in that average. */
const share = 0.1;
/** A single write that takes this many times as long makes the disk slow, whatever the average is. */
const stallFactor = 5;
/** A slow disk is trusted with the event loop again after this many writes without a sign of slowness. */
const probationWrites = 250;

/** How often it checks that the event loop gets a turn, and how long writes may then still run back to back, in ms. */
const turnMs = 5;

/**
 * On a busy event loop, the end of a sync in another thread is heard only a whole turn later. So a sync may block for
 * `syncShare` of such a turn, and syncs may run back to back for `turnShare` of it. After a longer sync, the next ones stay
 * off the event loop for `restFactor` times as long as it took.
 */
const busyLoop = { syncShare: 1 / 2, turnShare: 1 / 4, restFactor: 10 };

/** The least interval between two checks that the file is still in its place, in milliseconds. */
const lookMs = 100;

const syncElsewhere = promisify(fdatasync);
const writeElsewhere = promisify(write);

/**
 * The descriptor of the file that this thread wrote to last. Where several stores take turns, as replicas within one process do, one that waited
 * for its disk would keep the others from theirs, and from all else: they wait elsewhere, all at the same time.
 */
let lastWritten: number | undefined;

export interface SyncedFileOptions {
  /** Makes it, with nothing in it. Default false. */
  readonly create?: boolean;
  /** Up to where a disk is quick, milliseconds. 0: none is, and `write` never blocks; infinity: each. Default 2. */
  readonly quickMs?: number;
}

/** A file whose writes are durable when they have ended. One write is in flight at a time. */
export class SyncedFile {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #quickMs: number;
  #size: number;
  readonly #identity: Stats;
  /** What a write takes, milliseconds. */
  #mean = 0;
  /** How many more writes stay off the event loop because the disk was slow. */
  #probation = 0;
  /** The longest recent sync. */
  #longSync = { tookMs: 0, restsUntil: -Infinity };
  /** When it last began to watch for the end of a turn of the event loop, and whether that has come. */
  #watchedAt = -Infinity;
  #turnEnded = true;
  /** How long writes have blocked the event loop since then. */
  #blockedMs = 0;
  #lookedAt = -Infinity;

  /** Throws what `node:fs` throws. */
  constructor(path: string, { create = false, quickMs = defaultQuickMs }: SyncedFileOptions = {}) {
    this.#path = path;
    this.#descriptor = openSync(path, create ? 'w+' : 'r+');
    this.#quickMs = quickMs;
    this.#identity = fstatSync(this.#descriptor);
    this.#size = this.#identity.size;
  }

  get size(): number {
    return this.#size;
  }

  /** Its first `length` bytes, or all of it. */
  read(length = Infinity): Buffer {
    const bytes = Buffer.alloc(Math.min(length, this.#size));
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
    const start = realTime.now();
    const looks = start - this.#lookedAt >= lookMs;
    if (looks) this.#lookedAt = start;
    if (this.#quickMs === 0) return this.#writeOffLoop(bytes, at, looks);
    if (looks) this.#requireInPlace(statSync(this.#path, { throwIfNoEntry: false }));
    for (let done = 0; done < bytes.length;) {
      done += writeSync(this.#descriptor, bytes, done, bytes.length - done, at + done);
    }
    this.#size = Math.max(this.#size, at + bytes.length);
    const isAlone = lastWritten === undefined || lastWritten === this.#descriptor;
    lastWritten = this.#descriptor;
    const busyMs = systemClock.busyMs?.() ?? 0;
    const expectedMs = Math.max(this.#mean, start < this.#longSync.restsUntil ? this.#longSync.tookMs : 0);
    const mayBlock = this.#probation === 0 || expectedMs < busyLoop.syncShare * busyMs;
    if (!isAlone || !mayBlock) {
      diskTime.addBlocked(realTime.now() - start);
      // The elapsed time would include whatever else this thread does. The time it spends idle is the disk's alone.
      const idleBefore = performance.nodeTiming.idleTime;
      await syncElsewhere(this.#descriptor);
      return this.#judge(start, performance.nodeTiming.idleTime - idleBefore);
    }
    fdatasyncSync(this.#descriptor);
    const end = realTime.now();
    this.#judge(start, end - start);
    this.#blockedMs += end - start;
    diskTime.addBlocked(end - start);
    if (this.#keepsOthersWaiting(end, busyMs)) await realTime.endOfTurn();
  }

  async #writeOffLoop(bytes: Uint8Array, at: number, looks: boolean): Promise<void> {
    if (looks) this.#requireInPlace(await stat(this.#path).catch(unlessAbsent));
    for (let done = 0; done < bytes.length;) {
      done += (await writeElsewhere(this.#descriptor, bytes, done, bytes.length - done, at + done)).bytesWritten;
    }
    this.#size = Math.max(this.#size, at + bytes.length);
    await syncElsewhere(this.#descriptor);
  }

  #judge(start: number, tookMs: number): void {
    this.#mean += share * (tookMs - this.#mean);
    const isSlow = this.#mean >= this.#quickMs || tookMs >= stallFactor * this.#quickMs;
    this.#probation = isSlow ? probationWrites : Math.max(0, this.#probation - 1);
    const restsUntil = start + busyLoop.restFactor * tookMs;
    const isLongest = tookMs > this.#longSync.tookMs || start >= this.#longSync.restsUntil;
    if (isLongest) this.#longSync = { tookMs, restsUntil };
  }

  /** `place`: what the path names now. */
  #requireInPlace(place: Stats | undefined): void {
    const { ino, dev } = this.#identity;
    if (place?.ino === ino && place.dev === dev) return;
    throw new Error(`${this.#path} was ${place ? 'replaced' : 'removed'} while it was in use`);
  }

  /** A caller that writes again as soon as a write has ended would starve the event loop. */
  #keepsOthersWaiting(now: number, busyMs: number): boolean {
    if (now - this.#watchedAt < turnMs) return false;
    if (!this.#turnEnded) return this.#blockedMs >= busyLoop.turnShare * busyMs;
    this.#watchedAt = now;
    this.#blockedMs = 0;
    this.#turnEnded = false;
    realTime.setImmediate(() => (this.#turnEnded = true));
    return false;
  }

  close(): void {
    if (lastWritten === this.#descriptor) lastWritten = undefined;
    closeSync(this.#descriptor);
  }
}

function unlessAbsent(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
  return undefined;
}
