// A small file whose text counts only while the process that wrote it lives.
//
// Windows deletes the file when that process ends, but a power cut or a copy of the folder leaves one behind. So the
// writer also holds an exclusive lock on the file, and a reader believes the text only if it cannot get a shared lock.
// Shared locks do not exclude each other, so one reader never takes another for the writer. Each writer makes a new
// file, so its lock never vouches for an older text.
import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs';
import { removeSync } from './portable-files.js';
import { loadFileLocks, type FileLocks } from './addons.js';

/** libuv's `UV_FS_O_TEMPORARY`, which Node passes on but does not name. */
const deleteOnClose = process.platform === 'win32' ? 0x40 : 0;
/**
 * Windows refuses a read whose buffer would reach a locked range, even beyond the end of the file. So the locked byte
 * lies far behind the text.
 */
const lockedOffset = 2 ** 30;

export class LiveFile {
  readonly #path: string;
  readonly #locks: FileLocks;

  /** Touches no file. Rejects with `MissingAddon`. */
  static async at(path: string): Promise<LiveFile> {
    return new LiveFile(path, await loadFileLocks());
  }

  private constructor(path: string, locks: FileLocks) {
    this.#path = path;
    this.#locks = locks;
  }

  /** Replaces the file, and returns the function that withdraws its text. Throws the errors of `node:fs`. */
  publish(text: string): () => void {
    removeSync(this.#path);
    const { O_CREAT, O_EXCL, O_RDWR } = constants;
    const descriptor = openSync(this.#path, O_CREAT | O_EXCL | O_RDWR | deleteOnClose, 0o600);
    try {
      // No reader can be in the way, because none tests the lock of an empty file.
      if (!this.#locks.tryLock(descriptor, lockedOffset, 1)) throw new Error(`${this.#path} is locked`);
      writeSync(descriptor, text);
    } catch (error) {
      closeSync(descriptor);
      throw error;
    }
    return () => this.#unlockAndClose(descriptor);
  }

  /** The text, if its writer lives and has not withdrawn it. Undefined also if the file cannot be read. */
  read(): string | undefined {
    let descriptor: number;
    try {
      descriptor = openSync(this.#path, 'r');
    } catch {
      return undefined;
    }
    try {
      const text = readFileSync(descriptor, 'utf8');
      return text !== '' && this.#hasWriter(descriptor) ? text : undefined;
    } catch {
      return undefined;
    } finally {
      closeSync(descriptor);
    }
  }

  /** A shared lock that this takes ends with the descriptor, and is in nobody's way until then. */
  #hasWriter(descriptor: number): boolean {
    try {
      return !this.#locks.tryLock(descriptor, lockedOffset, 1, { shared: true });
    } catch (error) {
      // Windows reports the writer's lock as this error.
      return (error as NodeJS.ErrnoException).code === 'EBUSY';
    }
  }

  /** Windows may release the locks of a closed file only later. */
  #unlockAndClose(descriptor: number): void {
    try {
      this.#locks.unlock(descriptor, lockedOffset, 1);
    } finally {
      closeSync(descriptor);
    }
  }
}
