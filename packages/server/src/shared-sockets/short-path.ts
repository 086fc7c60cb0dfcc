// The path of a Unix socket is limited to about a hundred bytes, so a deep folder is reached by a shorter way.
import { existsSync, lstatSync, mkdtempSync, readlinkSync, symlinkSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileNames, refusal, type Closable } from './sockets.js';

/** The longest path of a socket on macOS; Linux allows 107 bytes. Node 20 cuts a longer one without an error. */
const maxSocketBytes = 103;

/** A way to a folder that is short enough for a socket in it. It is valid in this process until it is closed. */
export interface ShortPath extends Closable {
  /** The path may differ from one call to the next. Throws the errors of `node:fs`. */
  get(): string;
}

export async function shortPathTo(folder: string): Promise<ShortPath> {
  if (fitsSocket(folder)) return { get: () => folder, close: async () => {} };
  // On Linux, `/proc/self/fd/N` is a short path to an open folder. Unlike a symbolic link, it needs no temporary
  // directory.
  if (existsSync('/proc/self/fd')) {
    const handle = await open(folder);
    const path = `/proc/self/fd/${handle.fd}`;
    return { get: () => path, close: () => handle.close() };
  }
  const link = new TemporaryLink(folder);
  if (fitsSocket(link.get())) return link;
  await link.close();
  throw refusal(`both ${folder} and the folder for temporary files are too long a path for a socket`);
}

function fitsSocket(folder: string): boolean {
  return Buffer.byteLength(join(folder, fileNames.grpc)) <= maxSocketBytes;
}

/**
 * A symbolic link in a private temporary folder. macOS removes such files after some days, and a new one is then made.
 * It gets a new name, because another user may have taken the old one.
 */
class TemporaryLink implements ShortPath {
  readonly #target: string;
  #link: string;
  #isClosed = false;

  constructor(target: string) {
    this.#target = target;
    this.#link = this.#create();
  }

  get(): string {
    if (!this.#isClosed && !this.#isIntact()) this.#link = this.#create();
    return this.#link;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#isIntact()) await rm(dirname(this.#link), { recursive: true, force: true });
  }

  #create(): string {
    const link = join(mkdtempSync(join(tmpdir(), 'synod-')), 'link');
    symlinkSync(this.#target, link);
    return link;
  }

  #isIntact(): boolean {
    try {
      const isOwnFolder = lstatSync(dirname(this.#link)).uid === process.geteuid!();
      return isOwnFolder && readlinkSync(this.#link) === this.#target;
    } catch {
      return false;
    }
  }
}
