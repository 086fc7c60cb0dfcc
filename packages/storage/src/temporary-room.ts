// The room that a command may take in the system's temporary directory, for copies of stores and for a backup on its way
// to a pipe. In a container, that directory is often on the data volume, and a server stops if its disk is full.
import { readdir, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SynodError } from '@synod/kernel';
import { rootOf } from './errors.js';
import { temporaryVariable } from './temporary-directory.js';
import { freeBytesIn, reserveOf } from './temporary-file.js';

/** The folder of a data directory that holds its store. */
const storeFolder = 'store';
/** The start of the name of a store's copy. */
export const copyPrefix = 'synod-inspection-';
/** The name of a spooled output, in a command's folder. */
export const spoolName = 'output';
/** The folder of one command. It holds copies or a spooled output, but a folder of `synod up` has such a name too. */
const commandFolder = /^synod-\w{6}$/;

/** Decides how much one command may write below a temporary directory, so that a store on that disk keeps its reserve. */
export class TemporaryRoom {
  readonly #directory: string;
  readonly #sources: readonly string[];
  readonly #reservedBytes: number;
  /** The names in the directory before this command has made any. */
  readonly #earlierNames: readonly string[];
  #isBesideStore: Promise<boolean> | undefined;

  /**
   * Call this before anything is written. It never rejects, because a command may turn out not to need the directory.
   *
   * @param sources - The directories of the stores that will be copied.
   */
  static async measure(sources: readonly string[], directory: string = tmpdir()): Promise<TemporaryRoom> {
    const freeBytes = await freeBytesOrUnknown(directory);
    return new TemporaryRoom(directory, sources, reserveOf(freeBytes), await namesIn(directory));
  }

  private constructor(directory: string, sources: readonly string[], reservedBytes: number, names: readonly string[]) {
    this.#directory = directory;
    this.#sources = sources;
    this.#reservedBytes = reservedBytes;
    this.#earlierNames = names;
  }

  /**
   * Whether so many more bytes leave a store on the same disk the reserve of `temporary-file.ts`. Without such a store,
   * a command may fill the disk, so the write itself finds out whether it fits.
   */
  async allows(bytes: number): Promise<boolean> {
    const freeAfterwards = (await freeBytesOrUnknown(this.#directory)) - bytes;
    if (bytes === 0 || freeAfterwards >= this.#reservedBytes) return true;
    this.#isBesideStore ??= this.#findStore();
    return !(await this.#isBesideStore);
  }

  /** Rejects as a full disk does, unless `allows` holds. So callers need only one path for both cases: `explain`. */
  async require(bytes: number): Promise<void> {
    if (await this.allows(bytes)) return;
    const message = `ENOSPC: the rest of the space in ${this.#directory} is reserved for a store`;
    throw Object.assign(new Error(message), { code: 'ENOSPC' });
  }

  /**
   * Turns a lack of room in the system's temporary directory into a `SynodError` `config` with advice. Returns any other
   * error unchanged.
   */
  async explain(error: unknown): Promise<unknown> {
    // The environment has no say in a directory that the caller has chosen.
    if (!isLackOfRoom(error) || this.#directory !== tmpdir()) return error;
    const reserve = (await this.#isBesideStore) ? ', because the rest of that disk is reserved for a store' : '';
    const sentences = [
      `no room for a temporary copy in ${this.#directory}${reserve}`,
      `Free some space, or set ${temporaryVariable} to a directory on another disk`,
    ];
    const leftovers = await this.#leftovers();
    if (leftovers.length > 0) {
      sentences.push(`Unless their commands still run, you may delete these earlier copies: ${leftovers.join(', ')}`);
    }
    return new SynodError('config', sentences.join('. '), { cause: error });
  }

  /** Whether the disk holds a source, or the directory is or holds a data directory, as in the shipped manifests. */
  async #findStore(): Promise<boolean> {
    const device = await deviceOf(this.#directory);
    const dataDirectories = ['.', ...this.#earlierNames].map((name) => join(this.#directory, name));
    const stores = [...this.#sources, ...dataDirectories.map((directory) => join(directory, storeFolder))];
    const devices = await Promise.all(stores.map((store) => deviceOf(join(store, 'CURRENT'))));
    return device !== undefined && devices.includes(device);
  }

  /** The folders of other commands, which may have been killed. They are never removed here, because one may still run. */
  async #leftovers(): Promise<string[]> {
    const isCopy = (name: string): boolean => name.startsWith(copyPrefix) || name === spoolName;
    const leftovers: string[] = [];
    for (const name of this.#earlierNames) {
      const path = join(this.#directory, name);
      const holdsCopy = commandFolder.test(name) && (await namesIn(path)).some(isCopy);
      if (holdsCopy || name.startsWith(copyPrefix)) leftovers.push(path);
    }
    return leftovers;
  }
}

/** LevelDB gives the system's error only as text. */
function isLackOfRoom(error: unknown): boolean {
  if (!error) return false;
  const { code, message } = rootOf(error);
  if (code === 'LEVEL_IO_ERROR') return /no space left|not enough space|quota exceeded/i.test(message);
  return code === 'ENOSPC' || code === 'EDQUOT';
}

function freeBytesOrUnknown(directory: string): Promise<number> {
  return freeBytesIn(directory).catch(() => Number.POSITIVE_INFINITY);
}

function namesIn(directory: string): Promise<string[]> {
  return readdir(directory).catch(() => []);
}

async function deviceOf(path: string): Promise<number | undefined> {
  const stats = await stat(path).catch(() => undefined);
  return stats?.dev;
}
