import { existsSync, lstatSync, open, openSync, renameSync } from 'node:fs';
import { rename, stat } from 'node:fs/promises';
import { promisify } from 'node:util';
import { pino } from 'pino';

/** The most bytes that are buffered for a disk or a reader that is stuck. Further lines are dropped. */
export const maxBufferedBytes = 1 << 20;

type Destination = ReturnType<typeof pino.destination>;

export interface LogFileOptions {
  readonly file: string;
  /** False: the file is written off the event loop, and a SIGKILL may lose its last lines. Default true. */
  readonly sync?: boolean;
  /** Rotation begins when a line would take the file beyond this size; 0: never. Default 16 MiB. */
  readonly maxBytes?: number;
  /** How many rotated files are kept. Default 4. */
  readonly files?: number;
}

/**
 * A log file that rotates by size, to `FILE.1`, `FILE.2` and so on. Files are only renamed, and the old one is written
 * until the new one is open, so an interrupted or failed rotation does not itself lose a line. A symbolic link or a
 * device is never rotated.
 */
export class LogFile {
  /** Resolves once `close` has been called and no file is open any more. It never rejects, but a hung disk delays it. */
  readonly closed: Promise<void>;
  #resolveClosed!: () => void;
  /** The current file, and those that a rotation has replaced while they are still closing. */
  readonly #openDestinations = new Set<Destination>();
  /** Returns the path of a log file by its age: 0 is the current file, 1 is the last rotated one, and so on. */
  readonly #nameOf: (age: number) => string;
  readonly #sync: boolean;
  readonly #maxBytes: number;
  readonly #files: number;
  #destination: Destination;
  #bytes: number;
  #isRotating = false;
  #isClosed = false;

  /** Throws the system's error if the file cannot be opened. */
  constructor({ file, sync = true, maxBytes = 16 << 20, files = 4 }: LogFileOptions) {
    this.#nameOf = (age) => (age === 0 ? file : `${file}.${age}`);
    this.closed = new Promise((resolve) => (this.#resolveClosed = resolve));
    this.#sync = sync;
    this.#files = files;
    this.#destination = this.#destinationOf(openSync(file, 'a'));
    const found = lstatSync(file);
    this.#bytes = found.size;
    this.#maxBytes = found.isFile() && maxBytes > 0 ? maxBytes : Infinity;
  }

  write(line: string): void {
    const bytes = Buffer.byteLength(line);
    if (this.#bytes > 0 && this.#bytes + bytes > this.#maxBytes && !this.#isRotating) {
      this.#bytes = 0; // a rotation that fails is tried again after as many bytes
      if (this.#sync) this.#rotateNow();
      else void this.#rotateLater();
    }
    this.#bytes += bytes;
    this.#destination.write(line);
  }

  /** Begins to close the file. Buffered lines are written first, or dropped if that fails. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    endDestination(this.#destination);
  }

  /**
   * Rotates the files synchronously. Renaming stops at the first missing number, so that repeating an interrupted
   * rotation does not discard another old file.
   */
  #rotateNow(): void {
    try {
      let age = 0;
      while (age < this.#files && existsSync(this.#nameOf(age))) age++;
      for (; age > 0; age--) renameSync(this.#nameOf(age - 1), this.#nameOf(age));
      this.#switchTo(openSync(this.#nameOf(0), 'a'));
    } catch {
      // The rotation has failed, so logging continues in the file that is already open.
    }
  }

  /** Like `#rotateNow`, but without blocking the event loop. */
  async #rotateLater(): Promise<void> {
    this.#isRotating = true;
    try {
      let age = 0;
      while (age < this.#files && (await stat(this.#nameOf(age)).catch(() => undefined))) age++;
      for (; age > 0 && !this.#isClosed; age--) await rename(this.#nameOf(age - 1), this.#nameOf(age));
      if (age === 0) this.#switchTo(await promisify(open)(this.#nameOf(0), 'a'));
    } catch {
      // The rotation has failed, so logging continues in the file that is already open.
    }
    this.#isRotating = false;
    this.#reportIfClosed();
  }

  #switchTo(fd: number): void {
    if (!this.#isClosed) endDestination(this.#destination);
    this.#destination = this.#destinationOf(fd);
    if (this.#isClosed) endDestination(this.#destination);
  }

  #destinationOf(fd: number): Destination {
    const destination = pino.destination({ dest: fd, sync: this.#sync, maxLength: maxBufferedBytes });
    this.#openDestinations.add(destination);
    destination.on('error', () => {});
    destination.on('close', () => {
      this.#openDestinations.delete(destination);
      this.#reportIfClosed();
    });
    return destination;
  }

  /** A rotation that is still running may open another file. */
  #reportIfClosed(): void {
    if (this.#isClosed && !this.#isRotating && this.#openDestinations.size === 0) this.#resolveClosed();
  }
}

/** Writes the buffered lines and closes the file. If that write fails, pino alone would leave the file open. */
function endDestination(destination: Destination): void {
  destination.once('error', () => destination.destroy());
  destination.end();
}
