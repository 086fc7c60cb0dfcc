// A file in which every write is followed by `fdatasync`, so that the write is durable when its promise resolves. The
// journal relies on this to acknowledge writes.
//
// Most of the code only decides where the sync runs, which affects latency and never durability. On a fast disk it
// blocks the event loop, which saves the round trip to Node's thread pool. It moves to that pool when the disk proves
// slow, or when several files are written alternately.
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
 * A disk whose syncs average less than this many milliseconds is synced on the event loop, because the round trip to
 * another thread would take as long as the sync. A slower disk would block the loop for too long, and is synced in the
 * thread pool. `stallFactor`, `probationWrites`, `busyLoop` and `lastWritten` describe the exceptions.
 */
const defaultQuickMs = 2;
/** The weight of the latest write in the exponential moving average of sync times. */
const share = 0.1;
/** A single write that takes this many times `quickMs` marks the disk as slow, whatever the average is. */
const stallFactor = 5;
/** After a disk was found slow, its syncs return to the event loop once this many writes in a row show no slowness. */
const probationWrites = 250;

/**
 * The interval, in ms, at which blocking writes check that the event loop still gets a turn. See `#checkForStarvation`.
 */
const turnMs = 5;

/**
 * Limits for an event loop whose turns are long. Such a loop notices the end of a sync in the thread pool only a whole
 * turn later, so blocking can be better even on a slow disk.
 *
 * - `syncShare`: a sync may block if it is expected to take less than this share of a turn.
 * - `turnShare`: consecutive syncs may block for this share of a turn before the writer yields.
 * - `restFactor`: after a long sync, later ones are expected to take as long. That estimate expires after this many
 *   times the sync's duration, counted from its start: after 200 ms for a sync of 20 ms.
 */
const busyLoop = { syncShare: 1 / 2, turnShare: 1 / 4, restFactor: 10 };

/** The least interval between two checks that the file has not been removed or replaced, in milliseconds. */
const lookMs = 100;

const syncElsewhere = promisify(fdatasync);
const writeElsewhere = promisify(write);

/**
 * The descriptor of the `SyncedFile` that was last written on this event loop. If it keeps changing, several stores
 * share the thread, as replicas in one process do. Blocking syncs would make them wait for each other, so they sync in
 * the thread pool, in parallel.
 */
let lastWritten: number | undefined;

export interface SyncedFileOptions {
  /** Creates the file, or empties it if it exists. Default false. */
  readonly create?: boolean;
  /**
   * The average sync time, in milliseconds, below which syncs may block the event loop. With 0, `write` never blocks.
   * With infinity, the disk never counts as slow. Default 2.
   */
  readonly quickMs?: number;
}

/** A file whose writes are durable once `write` has resolved. The caller must keep at most one write in flight. */
export class SyncedFile {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #quickMs: number;
  #size: number;
  readonly #identity: Stats;
  /** The moving average of the time that a synced write takes, in milliseconds. */
  #mean = 0;
  /** How many more syncs run in the thread pool because the disk was slow, unless `busyLoop` lets them block. */
  #probation = 0;
  /** The duration of the longest recent sync. Until `restsUntil`, further syncs are expected to take as long. */
  #longSync = { tookMs: 0, restsUntil: -Infinity };
  /**
   * When `#checkForStarvation` last scheduled a `setImmediate` callback. `#turnEnded` says whether that callback has
   * run.
   */
  #watchedAt = -Infinity;
  #turnEnded = true;
  /** The total duration of this file's writes that have synced on the event loop since `#watchedAt`. */
  #blockedMs = 0;
  #lookedAt = -Infinity;

  /** Opens the file for reading and writing. Errors of `node:fs` are passed on. */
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

  /** Reads the first `length` bytes of the file, or all of it by default. */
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
   * Writes `bytes` at offset `at`, and resolves when they are durable. Rejects with the errors of `node:fs`, in which
   * case some or all of the bytes may still be in the file. Also rejects if a periodic check finds the file removed or
   * replaced, because a restart would not find the bytes.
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
      // The sync is measured by how long the event loop is idle meanwhile. Elapsed time would include this thread's
      // other work, and make a fast disk look slow.
      const idleBefore = performance.nodeTiming.idleTime;
      await syncElsewhere(this.#descriptor);
      return this.#recordSyncTime(start, performance.nodeTiming.idleTime - idleBefore);
    }
    fdatasyncSync(this.#descriptor);
    const end = realTime.now();
    this.#recordSyncTime(start, end - start);
    this.#blockedMs += end - start;
    diskTime.addBlocked(end - start);
    if (this.#checkForStarvation(end, busyMs)) await realTime.endOfTurn();
  }

  async #writeOffLoop(bytes: Uint8Array, at: number, looks: boolean): Promise<void> {
    if (looks) this.#requireInPlace(await stat(this.#path).catch(unlessAbsent));
    for (let done = 0; done < bytes.length;) {
      done += (await writeElsewhere(this.#descriptor, bytes, done, bytes.length - done, at + done)).bytesWritten;
    }
    this.#size = Math.max(this.#size, at + bytes.length);
    await syncElsewhere(this.#descriptor);
  }

  /** Updates the estimates of the disk's speed with the duration of one sync. */
  #recordSyncTime(start: number, tookMs: number): void {
    this.#mean += share * (tookMs - this.#mean);
    const isSlow = this.#mean >= this.#quickMs || tookMs >= stallFactor * this.#quickMs;
    this.#probation = isSlow ? probationWrites : Math.max(0, this.#probation - 1);
    const restsUntil = start + busyLoop.restFactor * tookMs;
    const isLongest = tookMs > this.#longSync.tookMs || start >= this.#longSync.restsUntil;
    if (isLongest) this.#longSync = { tookMs, restsUntil };
  }

  /**
   * Throws unless the path still leads to the open file. `place` is a fresh `stat` of the path, or undefined if nothing
   * is there.
   */
  #requireInPlace(place: Stats | undefined): void {
    const { ino, dev } = this.#identity;
    if (place?.ino === ino && place.dev === dev) return;
    throw new Error(`${this.#path} was ${place ? 'replaced' : 'removed'} while it was in use`);
  }

  /**
   * Whether `write` must yield to the event loop before it resolves. A caller that writes again as soon as a blocking
   * write has ended would otherwise starve timers and IO. The sign of that is a `setImmediate` callback that has not
   * run after `turnMs`.
   */
  #checkForStarvation(now: number, busyMs: number): boolean {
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
