// A file in which every write is followed by `fdatasync`, so that the write is durable when its promise resolves. The
// journal relies on this to acknowledge writes.
//
// Most of the code only decides where the sync runs, which affects latency and never durability. On a fast disk it
// blocks the event loop, which saves the round trip to another thread. It moves to `diskThreads` when the disk proves
// slow, or when several stores are written alternately.
import { closeSync, fdatasyncSync, fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { invariant, systemClock } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { WriteWaits } from '../disk-time.js';
import { namesAnotherInPool, namesAnotherNow, otherOwnerError, type OwnManifest } from '../other-owner.js';
import { isSameFile } from '../portable-files.js';
import { diskThreads } from '../threads/disk-threads.js';
import { findInPool, findNow, type Found } from '../threads/file-calls.js';
import { lookMs, mostWriteBytes, type OpenedFile } from '../threads/thread-source.js';
import { DiskSpeed } from './disk-speed.js';

/**
 * A disk whose syncs average less than this many milliseconds is synced on the event loop, because the round trip to
 * another thread would take as long as the sync. A slower disk would block the loop for too long, and is synced on a
 * thread. `DiskSpeed` and `lastWritten` describe the exceptions.
 */
const defaultQuickMs = 2;

/**
 * The interval, in ms, at which blocking writes check that the event loop still gets a turn. See `#checkForStarvation`.
 */
const turnMs = 5;

/** On an event loop whose turns are long, consecutive syncs may block for this share of a turn before they yield. */
const turnShare = 1 / 4;

/** What the files of one store know about their disk. Only one of those files may have a write in flight. */
export class StoreDisk {
  readonly speed = new DiskSpeed();
  readonly waits = new WriteWaits();
}

/**
 * The store that was last written on this event loop. If it keeps changing, several stores share the loop, as replicas
 * in one process do. Blocking syncs would make them wait for each other, so they sync on threads, in parallel.
 */
let lastWritten: StoreDisk | undefined;

export interface SyncedFileOptions {
  /** Creates the file, or empties it if it exists. Default false. */
  readonly create?: boolean;
  /**
   * The average sync time, in milliseconds, below which syncs may block the event loop. With 0, `write` never blocks.
   * With infinity, the disk never counts as slow. Default 2.
   */
  readonly quickMs?: number;
  /** By default, the file counts as a store of its own. */
  readonly disk?: StoreDisk;
  /** With this, a write fails if another process has opened the store (see other-owner.ts). */
  readonly manifest?: OwnManifest | undefined;
}

/** A file whose writes are durable once `write` has resolved. The caller must keep at most one write in flight. */
export class SyncedFile {
  readonly #file: OpenedFile;
  readonly #disk: StoreDisk;
  readonly #quickMs: number;
  #size: number;
  #isClosed = false;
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
  constructor(path: string, options: SyncedFileOptions = {}) {
    const { create = false, quickMs = defaultQuickMs, disk = new StoreDisk(), manifest } = options;
    const descriptor = openSync(path, create ? 'w+' : 'r+');
    const { dev, ino, size } = fstatSync(descriptor, { bigint: true });
    this.#file = { path, descriptor, dev, ino, manifest };
    this.#disk = disk;
    this.#quickMs = quickMs;
    this.#size = Number(size);
    diskThreads.join(this);
  }

  get size(): number {
    return this.#size;
  }

  /** Reads the first `length` bytes of the file, or all of it by default. */
  read(length = Infinity): Buffer {
    const bytes = Buffer.alloc(Math.min(length, this.#size));
    for (let at = 0; at < bytes.length;) {
      const read = readSync(this.#file.descriptor, bytes, at, bytes.length - at, at);
      if (read === 0) return bytes.subarray(0, at);
      at += read;
    }
    return bytes;
  }

  /**
   * Writes `bytes` at offset `at`, and resolves when they are durable. Rejects with the errors of `node:fs`, in which
   * case some or all of the bytes may still be in the file. Also rejects if a periodic check finds the file removed or
   * replaced, because a restart would not find the bytes, and if another process has opened the store.
   */
  async write(bytes: Uint8Array, at: number): Promise<void> {
    invariant(!this.#isClosed, 'a closed file is not written');
    const { path, descriptor } = this.#file;
    const { speed, waits } = this.#disk;
    const start = realTime.now();
    const looks = start - this.#lookedAt >= lookMs;
    if (looks) this.#lookedAt = start;
    if (this.#quickMs === 0) {
      if (looks) this.#requireInPlace((await waits.count(diskThreads.find([path])))[0]);
      await this.#writeOffLoop(bytes, at);
      return;
    }
    if (looks) this.#requireInPlace(findNow(path));
    const isAlone = lastWritten === undefined || lastWritten === this.#disk;
    lastWritten = this.#disk;
    const busyMs = systemClock.busyMs?.() ?? 0;
    if (!isAlone || !speed.mayBlock(start, busyMs)) {
      const tookMs = await this.#writeOffLoop(bytes, at);
      return speed.record(start, tookMs, this.#quickMs);
    }
    // After a pause, check before the write too, because it could overwrite what the other owner has written meanwhile.
    if (looks) this.#requireOwnManifest();
    for (let done = 0; done < bytes.length;) {
      done += writeSync(descriptor, bytes, done, bytes.length - done, at + done);
    }
    this.#size = Math.max(this.#size, at + bytes.length);
    fdatasyncSync(descriptor);
    this.#requireOwnManifest();
    const end = realTime.now();
    speed.record(start, end - start, this.#quickMs);
    this.#blockedMs += end - start;
    waits.addBlocked(end - start);
    if (this.#checkForStarvation(end, busyMs)) await realTime.endOfTurn();
  }

  /** Writes and syncs in pieces that fit into a thread's buffer. Resolves to the time that they took, in milliseconds. */
  async #writeOffLoop(bytes: Uint8Array, at: number): Promise<number> {
    let tookMs = 0;
    let done = 0;
    do {
      const piece = bytes.subarray(done, done + mostWriteBytes);
      const write = diskThreads.write(this.#file, piece, at + done);
      const result = await this.#disk.waits.count(write);
      if (result === 'otherManifest') this.#failByOtherManifest();
      tookMs += write.elapsedMs();
      done += piece.length;
    } while (done < bytes.length);
    this.#size = Math.max(this.#size, at + bytes.length);
    return tookMs;
  }

  /**
   * Throws unless the path still leads to the open file. `place` is a fresh `stat` of the path, or undefined if nothing
   * is there.
   */
  #requireInPlace(place: Found): void {
    if (place && isSameFile(place, this.#file)) return;
    throw new Error(`${this.#file.path} was ${place ? 'replaced' : 'removed'} while it was in use`);
  }

  #requireOwnManifest(): void {
    const { manifest } = this.#file;
    if (manifest && namesAnotherNow(manifest)) this.#failByOtherManifest();
  }

  /** Another manifest shows another owner, unless a different store has taken the place of this one. */
  #failByOtherManifest(): never {
    this.#requireInPlace(findNow(this.#file.path));
    throw otherOwnerError();
  }

  /** Makes the check of `write` for another owner without a write. Only a store that may not block uses the thread pool. */
  async requireOnlyOwner(): Promise<void> {
    const { path, manifest } = this.#file;
    if (!manifest) return;
    const namesAnother = this.#quickMs === 0 ? await namesAnotherInPool(manifest) : namesAnotherNow(manifest);
    if (!namesAnother) return;
    const [place] = await findInPool([path]).catch(() => []);
    // Once this file is closed, the store may have a rightful new owner.
    if (place && isSameFile(place, this.#file) && !this.#isClosed) throw otherOwnerError();
  }

  /**
   * Whether `write` must yield to the event loop before it resolves. A caller that writes again as soon as a blocking
   * write has ended would otherwise starve timers and IO. The sign of that is a `setImmediate` callback that has not
   * run after `turnMs`.
   */
  #checkForStarvation(now: number, busyMs: number): boolean {
    if (now - this.#watchedAt < turnMs) return false;
    if (!this.#turnEnded) return this.#blockedMs >= turnShare * busyMs;
    this.#watchedAt = now;
    this.#blockedMs = 0;
    this.#turnEnded = false;
    realTime.setImmediate(() => (this.#turnEnded = true));
    return false;
  }

  close(): void {
    this.#isClosed = true;
    if (lastWritten === this.#disk) lastWritten = undefined;
    diskThreads.forget(this.#file);
    diskThreads.leave(this);
    closeSync(this.#file.descriptor);
  }
}
