// The folder `shared` of a data directory, through which the processes of one user share a server.
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import {
  access,
  chmod,
  constants,
  lstat,
  mkdir,
  mkdtemp,
  open,
  realpath,
  rename,
  rm,
  statfs,
  symlink,
} from 'node:fs/promises';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { SynodError } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { isLocked } from '@synod/storage';
import { lockDirectory, LocksUnavailable, type Unlock } from '@synod/storage/internal/lock';
import { checkPlaceFor, StoreWatch, type CheckPlace, type Displacement } from '@synod/storage/internal/store-watch';
import { DataDirectoryError, logIn, storeIn } from '../data-directory.js';
import { lastFailureIn } from '../observation/last-failure.js';
import { ensureWritable } from '../writable.js';

export { checkPlaceFor };
export type { CheckPlace, Displacement, StoreWatch, Unlock };

const folderName = 'shared';
/** Both names have the same length, which `fitsSocket` and `listenOnSocket` rely on. */
const socketName = 'socket';
const framesSocketName = 'frames';
/** The longest path of a socket on macOS; Linux allows 107 bytes. Node 20 cuts a longer one without an error. */
const maxSocketBytes = 103;
const onlyOwner = 0o700;
/**
 * `find` polls for a server every `everyMs`. A free lock ends the search only after `leastMs`, because nobody holds the
 * lock for a moment during a takeover.
 */
const search = { leastMs: 500, everyMs: 50 };

/** A path to a folder that is short enough for a socket in it. It is valid in this process until it is closed. */
interface ShortPath {
  readonly path: string;
  close(): Promise<void>;
}

/**
 * The folder with a shared store's socket, and with the lock that decides which process serves it. The store's own lock
 * cannot decide that: it is taken only after any peer port is bound, and is released for a moment when a server that
 * was removed from its cluster replaces its store to rejoin (instance-store.ts).
 */
export class SharedDirectory {
  /**
   * The data directory's real, absolute path. The working directory or a deployment's symbolic links may change before
   * this process takes over the store.
   */
  readonly dataDirectory: string;
  /** Where this process binds or dials the socket that speaks gRPC. Every release serves it. */
  readonly socket: string;
  /** The same for the socket that speaks frames, which releases up to 0.9.0 lack. */
  readonly framesSocket: string;
  readonly #folder: string;
  readonly #short: ShortPath;
  /** The data directory as the program has named it, made absolute but without resolving symbolic links. */
  readonly #givenPath: string;

  private constructor(givenPath: string, dataDirectory: string, short: ShortPath) {
    this.#givenPath = resolve(givenPath);
    this.dataDirectory = dataDirectory;
    this.#folder = join(dataDirectory, folderName);
    this.#short = short;
    this.socket = join(short.path, socketName);
    this.framesSocket = join(short.path, framesSocketName);
  }

  /**
   * Opens the folder `shared` of a data directory, creates it if needed, and restricts it to this user. Rejects with
   * `SynodError`.
   */
  static async open(path: string): Promise<SharedDirectory> {
    if (process.platform === 'win32') throw refusal('Windows has no socket that only one user can reach');
    try {
      if (!existsSync(join(path, folderName))) await ensureWritable('the data directory', path);
      const dataDirectory = await realpath(path);
      const folder = join(dataDirectory, folderName);
      await makePrivate(folder);
      return new SharedDirectory(path, dataDirectory, await shortPathTo(folder));
    } catch (error) {
      if (error instanceof SynodError && error.code === 'config') throw error;
      throw new DataDirectoryError('storage_failed', (error as Error).message, { cause: error });
    }
  }

  /**
   * Resolves once a process listens on the socket of the data directory `path`, and changes nothing there. Waits up to
   * `timeoutMs` for a server that is starting. Rejects with `SynodError` `unavailable`, `permission_denied` or
   * `config`.
   */
  static async find(path: string, timeoutMs: number): Promise<SharedDirectory> {
    const directory = await SharedDirectory.#existing(path);
    const startedAt = realTime.now();
    while (!(await directory.isServed())) {
      const waitedMs = realTime.now() - startedAt;
      const mayHaveOwner = waitedMs < search.leastMs || (await isLocked(directory.#folder));
      if (!mayHaveOwner || waitedMs >= timeoutMs) {
        await directory.close();
        throw await notServed(path);
      }
      await realTime.sleep(search.everyMs);
    }
    return directory;
  }

  /** Whether a process listens on the shared store's socket, or at least holds the lock for serving it. */
  static async hasOwner(path: string): Promise<boolean> {
    if (!existsSync(join(path, folderName))) return false;
    const directory = await SharedDirectory.#existing(path);
    try {
      return (await directory.isServed()) || (await isLocked(directory.#folder));
    } finally {
      await directory.close();
    }
  }

  static async #existing(path: string): Promise<SharedDirectory> {
    try {
      const dataDirectory = await realpath(path);
      const folder = join(dataDirectory, folderName);
      await access(folder, constants.R_OK | constants.X_OK);
      return new SharedDirectory(path, dataDirectory, await shortPathTo(folder));
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      if (code === 'ENOENT' || code === 'ENOTDIR') throw await notServed(path);
      if (code !== 'EACCES') throw new SynodError('config', `cannot use ${path}: ${message}`, { cause });
      const problem = `only the user whose processes share the store in ${path} can reach it`;
      throw new SynodError('permission_denied', `${problem}: run this command as that user`, { cause });
    }
  }

  /** Resolves to the function that releases the lock, or to undefined if someone else has it. */
  async lock(): Promise<Unlock | undefined> {
    try {
      return await lockDirectory(this.#folder);
    } catch (error) {
      if (error instanceof LocksUnavailable)
        throw refusal(`${this.#folder} cannot be locked reliably (${error.reason})`);
      throw error;
    }
  }

  /** Watches the store that is in the data directory now. Rejects with `DataDirectoryError`. */
  async watchStore(checksOn: CheckPlace, onChange: () => void): Promise<StoreWatch> {
    const directory = storeIn(this.dataDirectory);
    const hasLinks = this.#givenPath !== this.dataDirectory;
    const alias = hasLinks ? storeIn(this.#givenPath) : undefined;
    try {
      return await StoreWatch.start({ directory, alias, checksOn, onChange });
    } catch (cause) {
      const message = `the store in ${directory} cannot be watched: ${(cause as Error).message}`;
      throw new DataDirectoryError('storage_failed', message, { cause });
    }
  }

  /** Whether a process listens on the socket. */
  isServed(): Promise<boolean> {
    return new Promise((resolve) => {
      const connection = connect({ path: this.socket });
      connection.on('error', () => resolve(false));
      connection.on('connect', () => {
        connection.destroy();
        resolve(true);
      });
    });
  }

  /**
   * Keeps an idle connection to the owner, and calls `listener` when that cannot be made or has ended. The server may
   * then have stopped, or only have closed the connection. The connection does not keep the process alive. Returns the
   * function that cancels the wait.
   */
  onDisconnect(listener: () => void): () => void {
    // An idle connection to the other socket would make the owner load gRPC.
    const connection = connect({ path: this.framesSocket }).unref().resume();
    let isAccepted = false;
    let cancel = (): void => void connection.off('close', closed).destroy();
    const closed = (): void => {
      if (isAccepted) listener();
      else cancel = this.#onGrpcDisconnect(listener);
    };
    connection.on('error', () => {}); // `close` follows
    connection.once('data', () => (isAccepted = true));
    connection.on('close', closed);
    return () => cancel();
  }

  #onGrpcDisconnect(listener: () => void): () => void {
    const connection = connect({ path: this.socket }).unref();
    // Speak HTTP/2 and send a setting, so that this connection does not delay the server's shutdown. A stopping server
    // can dismiss such a session, but would wait for a silent connection, or for the first call of a client without
    // settings.
    const options = { createConnection: () => connection, settings: { enablePush: false } };
    const session = connectHttp2('http://localhost', options);
    session.on('error', () => {}); // `close` follows
    connection.on('close', listener);
    return () => {
      connection.off('close', listener);
      session.destroy();
      connection.destroy();
    };
  }

  close(): Promise<void> {
    return this.#short.close();
  }
}

/**
 * Calls `listen` with a temporary path, and renames that to `socket`, replacing any socket of a dead process. The
 * caller must have the store open. Binding `socket` directly would be unsafe: Node deletes the bound path when it stops
 * listening, and if the data directory was replaced, that path belongs to another server by then.
 */
export async function listenOnSocket<Port extends { close(): Promise<void> }>(
  socket: string,
  listen: (path: string) => Promise<Port>,
): Promise<{ close(): Promise<void> }> {
  // The temporary name is as long as the final one, so it also fits the length limit for socket paths.
  const temporary = join(dirname(socket), randomBytes(socketName.length / 2).toString('hex'));
  const port = await listen(temporary);
  try {
    await chmod(temporary, 0o600);
    const own = await lstat(temporary, { bigint: true });
    await rename(temporary, socket);
    const removeOwn = async (): Promise<void> => {
      const found = await lstat(socket, { bigint: true });
      if (found.dev === own.dev && found.ino === own.ino) await rm(socket);
    };
    return {
      async close() {
        await removeOwn().catch(() => {}); // the next owner replaces what is left
        await port.close();
      },
    };
  } catch (error) {
    await port.close();
    throw error;
  }
}

/** Whether a running process has the store of a data directory open. */
export function isInUse(dataDirectory: string): Promise<boolean> {
  return isLocked(storeIn(dataDirectory));
}

async function notServed(path: string): Promise<SynodError> {
  return new SynodError('unavailable', `no shared store is running in ${path}: ${await whyNotServed(path)}`);
}

async function whyNotServed(path: string): Promise<string> {
  if (!existsSync(path)) return 'there is no such directory';
  const obstacle = existsSync(storeIn(path)) ? await obstacleToStart(path) : undefined;
  if (obstacle) return `${obstacle}. Remove that cause; the processes that share the store then take it up again`;
  if (await isLocked(join(path, folderName))) return 'a process has locked it, but does not serve its socket';
  if (await isInUse(path)) return 'a process has opened the store without `shared: true`';
  if (existsSync(storeIn(path))) return 'start a program that opens it with `shared: true`';
  if (existsSync(logIn(path)))
    return 'its folder `store` is gone, although a store has run there. Put it back, or restore a backup';
  return 'it is not the `dataDirectory` of a store';
}

/**
 * Looks in the log and at the free disk space for a reason why the store cannot start. The lock does not reveal a
 * failing process, which releases it between its attempts.
 */
async function obstacleToStart(path: string): Promise<string | undefined> {
  const failure = await lastFailureIn(logIn(path));
  if (failure !== undefined) return `its server has failed, and server.log says ${JSON.stringify(failure)}`;
  // The log shows no failure, but a full disk may have kept the failure from being logged.
  const space = await statfs(path).catch(() => undefined);
  return space && space.blocks > 0 && space.bavail === 0 ? 'its disk is full' : undefined;
}

/**
 * Creates the folder and restricts it to the current user. The socket in it has no authentication, so this is its
 * access control.
 */
async function makePrivate(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true, mode: onlyOwner });
  const found = await lstat(folder);
  if (!found.isDirectory()) throw refusal(`${folder} is a link, and must be a folder of its own`);
  if (found.uid !== process.geteuid!()) {
    throw refusal(`${folder} belongs to the user ${found.uid}, and only that user's processes can share the store`);
  }
  // Reset the permissions. Copying the folder, or a platform that assigns volumes to a group, may have widened them.
  await chmod(folder, onlyOwner);
  const { mode } = await lstat(folder);
  if ((mode & 0o777) !== onlyOwner) throw refusal(`the file system of ${folder} cannot keep other users out`);
}

async function shortPathTo(folder: string): Promise<ShortPath> {
  if (fitsSocket(folder)) return { path: folder, close: async () => {} };
  // On Linux, `/proc/self/fd/N` is a short path to an open folder. Unlike a symbolic link, it needs no temporary
  // directory.
  if (existsSync('/proc/self/fd')) {
    const handle = await open(folder);
    return { path: `/proc/self/fd/${handle.fd}`, close: () => handle.close() };
  }
  const parent = await mkdtemp(join(tmpdir(), 'synod-'));
  const link: ShortPath = { path: join(parent, 'link'), close: () => rm(parent, { recursive: true, force: true }) };
  await symlink(folder, link.path);
  if (fitsSocket(link.path)) return link;
  await link.close();
  throw refusal(`both ${folder} and the folder for temporary files are too long a path for a socket`);
}

function fitsSocket(folder: string): boolean {
  return Buffer.byteLength(join(folder, socketName)) <= maxSocketBytes;
}

function refusal(problem: string): SynodError {
  const advice = 'Use another data directory, or run `synod-kv-server` and connect with `endpoints`';
  return new SynodError('config', `shared: ${problem}. ${advice}`);
}
