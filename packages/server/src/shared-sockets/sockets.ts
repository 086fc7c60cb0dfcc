// How the processes of a shared store reach its owner. unix-sockets.ts does it for Linux and macOS, and named-pipes.ts
// for Windows.
import type { Socket } from 'node:net';
import { SynodError } from '@synod/kernel';
import type { LocalSocket } from '@synod/rpc/internal/connection/local-socket';

export interface Closable {
  close(): Promise<void>;
}

/** Starts a server at `path`, which passes each connection to `accept`. */
export type StartServer = (path: string, accept: (connection: Socket) => void) => Promise<Closable>;

/** One of the two sockets in the folder `shared`. */
export interface SharedSocket extends LocalSocket {
  /** Whether a process listens. It may be too busy to answer. */
  isServed(): Promise<boolean>;
  /**
   * Makes this process the one that clients find, in place of any dead one, and passes their connections to `accept`.
   * The caller must have the store open.
   */
  listen(start: StartServer, accept: (connection: Socket) => void): Promise<Closable>;
}

/** The sockets of one folder. They can be used until this is closed. */
export interface Sockets extends Closable {
  /** Speaks gRPC. Every release serves it. */
  readonly grpc: SharedSocket;
  /** Speaks frames. Releases up to 0.9.0 lack it. */
  readonly frames: SharedSocket;
}

export interface SocketPlatform {
  /**
   * Keeps other users from the sockets of an existing folder, or rejects with a `refusal`. On Windows it does nothing,
   * because Node cannot set rights there: the folder has those of the data directory.
   */
  makePrivate(folder: string): Promise<void>;
  /** Changes nothing in the folder. */
  socketsIn(folder: string): Promise<Sockets>;
}

/** The names of the sockets' files. Both have the same length, which unix-sockets.ts relies on. */
export const fileNames = { grpc: 'socket', frames: 'frames' } as const;

/** The error for a data directory in which no store can be shared. */
export function refusal(problem: string): SynodError {
  const advice = 'Use another data directory, on a local disk, or run `synod-kv-server` and connect with `endpoints`';
  return new SynodError('config', `shared: ${problem}. ${advice}`);
}
