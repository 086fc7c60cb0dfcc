// The folder `shared` of a data directory, through which the processes of one user share a server.
import { existsSync } from 'node:fs';
import { access, constants, lstat, mkdir, realpath } from 'node:fs/promises';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { join, resolve } from 'node:path';
import { SynodError } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { connectTo } from '@synod/rpc/internal/connection/local-socket';
import { isLocked } from '@synod/storage';
import { lockDirectory, LocksUnavailable, type Unlock } from '@synod/storage/internal/lock';
import { isByOtherOwner, openedElsewhere, otherOwnerProblem } from '@synod/storage/internal/other-owner';
import { checkPlaceFor, StoreWatch, type CheckPlace, type Displacement } from '@synod/storage/internal/store-watch';
import { DataDirectoryError, storeIn } from '../data-directory.js';
import { namedPipes } from '../shared-sockets/named-pipes.js';
import { notServed } from '../shared-sockets/not-served.js';
import { refusal, type Closable, type SharedSocket, type Sockets } from '../shared-sockets/sockets.js';
import { unixSockets } from '../shared-sockets/unix-sockets.js';
import { ensureWritable } from '../writable.js';

export { checkPlaceFor, isByOtherOwner, openedElsewhere, otherOwnerProblem };
export type { CheckPlace, Closable, Displacement, SharedSocket, StoreWatch, Unlock };

const folderName = 'shared';
const platform = process.platform === 'win32' ? namedPipes() : unixSockets;
/**
 * `find` polls for a server every `everyMs`. A free lock ends the search only after `leastMs`, because nobody holds the
 * lock for a moment during a takeover.
 */
const search = { leastMs: 500, everyMs: 50 };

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
  /** The socket that speaks gRPC. Every release serves it. */
  readonly socket: SharedSocket;
  /** The socket that speaks frames, which releases up to 0.9.0 lack. */
  readonly framesSocket: SharedSocket;
  readonly #folder: string;
  readonly #sockets: Sockets;
  /** The data directory as the program has named it, made absolute but without resolving symbolic links. */
  readonly #givenPath: string;

  private constructor(givenPath: string, dataDirectory: string, sockets: Sockets) {
    this.#givenPath = resolve(givenPath);
    this.dataDirectory = dataDirectory;
    this.#folder = join(dataDirectory, folderName);
    this.#sockets = sockets;
    this.socket = sockets.grpc;
    this.framesSocket = sockets.frames;
  }

  /**
   * Opens the folder `shared` of a data directory, creates it if needed, and restricts it to this user. Rejects with
   * `SynodError`.
   */
  static async open(path: string): Promise<SharedDirectory> {
    try {
      if (!existsSync(join(path, folderName))) await ensureWritable('the data directory', path);
      const dataDirectory = await realpath(path);
      const folder = join(dataDirectory, folderName);
      await mkdir(folder, { recursive: true, mode: 0o700 });
      const found = await lstat(folder);
      if (!found.isDirectory()) throw refusal(`${folder} is a link, and must be a folder of its own`);
      await platform.makePrivate(folder);
      return new SharedDirectory(path, dataDirectory, await platform.socketsIn(folder));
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
        throw await notServed(path, folderName);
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
      return new SharedDirectory(path, dataDirectory, await platform.socketsIn(folder));
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      if (code === 'ENOENT' || code === 'ENOTDIR') throw await notServed(path, folderName);
      const isDenied = code === 'EACCES' || code === 'EPERM';
      if (!isDenied) throw new SynodError('config', `cannot use ${path}: ${message}`, { cause });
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
    return this.socket.isServed();
  }

  /**
   * Keeps an idle connection to the owner, and calls `listener` when that cannot be made or has ended. The server may
   * then have stopped, or only have closed the connection. The connection does not keep the process alive. Returns the
   * function that cancels the wait.
   *
   * `hasOtherOwner` is true if the owner has said in its last words that it stops for the cause `openedElsewhere`.
   */
  onDisconnect(listener: (hasOtherOwner: boolean) => void): () => void {
    // An idle connection to the other socket would make the owner load gRPC.
    const connection = connectTo(this.framesSocket).unref().resume();
    // The owner sends only a greeting and a goodbye on this connection.
    let received = '';
    let cancel = (): void => void connection.off('close', closed).destroy();
    const closed = (): void => {
      const wasAccepted = received !== '';
      if (wasAccepted) listener(received.includes(openedElsewhere));
      else cancel = this.#onGrpcDisconnect(() => listener(false));
    };
    connection.on('data', (chunk: Buffer) => (received += chunk.toString('latin1')));
    connection.on('close', closed);
    return () => cancel();
  }

  #onGrpcDisconnect(listener: () => void): () => void {
    let session: ClientHttp2Session | undefined;
    // Speak HTTP/2 and send a setting, so that this connection does not delay the server's shutdown. A stopping server
    // can dismiss such a session, but would wait for a silent connection, or for the first call of a client without
    // settings.
    const speak = (): void => {
      const options = { createConnection: () => connection, settings: { enablePush: false } };
      session = connectHttp2('http://localhost', options);
      session.on('error', () => {}); // `close` follows
    };
    const connection = connectTo(this.socket, speak).unref();
    connection.on('close', listener);
    return () => {
      connection.off('close', listener);
      session?.destroy();
      connection.destroy();
    };
  }

  close(): Promise<void> {
    return this.#sockets.close();
  }
}

/** Whether a running process has the store of a data directory open. */
export function isInUse(dataDirectory: string): Promise<boolean> {
  return isLocked(storeIn(dataDirectory));
}
