// The sockets of a shared store on Windows, which are named pipes. Node cannot set the rights of a pipe. By default its
// creator, the administrators and the system may write to it, and everyone may connect for reading. Everyone can also
// list the names of pipes, and take a name that is free. Hence these rules:
//
// - Each owner listens under new random names, and publishes them in the folder `shared` as live files, which count
//   only while that owner lives.
// - A client reads the name for each connection, and reads it again before it sends anything (`confirm`). Otherwise it
//   could talk to a stranger who has taken the name of an owner that has just died.
// - A client speaks first, which proves that it may write. The owner sends nothing before that.
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { realTime } from '@synod/kernel/internal/real-time';
import { LiveFile } from '@synod/storage/internal/live-file';
import { fileNames, type Closable, type SharedSocket, type SocketPlatform, type StartServer } from './sockets.js';

/** A connection that has not spoken within this time is dropped. */
const greetingMs = 5_000;
/** Beyond this number of silent connections the oldest is dropped, so that they cannot use up the owner's handles. */
const maxSilent = 128;
/**
 * Windows cannot create a file while another program, such as a virus scanner, still has its deleted predecessor open.
 * The owner tries again every `everyMs`, for `forMs`.
 */
const publishing = { everyMs: 20, forMs: 2_000 };

/** `namespace` is the start of each pipe's path. */
export function namedPipes(namespace: string = '//./pipe/'): SocketPlatform {
  const pipeAt = async (file: string): Promise<NamedPipe> => new NamedPipe(namespace, file, await LiveFile.at(file));
  return {
    // Node cannot set the rights of a folder either, so `shared` has those of the data directory.
    makePrivate: async () => {},
    socketsIn: async (folder) => ({
      grpc: await pipeAt(join(folder, fileNames.grpc)),
      frames: await pipeAt(join(folder, fileNames.frames)),
      close: async () => {},
    }),
  };
}

class NamedPipe implements SharedSocket {
  readonly address: string;
  readonly greeting: Buffer = Buffer.of(0);
  readonly #namespace: string;
  readonly #nameFile: LiveFile;

  constructor(namespace: string, file: string, nameFile: LiveFile) {
    this.address = `pipe:${file}`;
    this.#namespace = namespace;
    this.#nameFile = nameFile;
  }

  locate(): string | undefined {
    const name = this.#nameFile.read();
    if (name === undefined || !/^synod-[\da-f]{32}$/.test(name)) return undefined;
    return this.#namespace + name;
  }

  /** Makes no connection, because a pipe whose owner is busy takes only four, and the fifth would wait. */
  async isServed(): Promise<boolean> {
    return this.locate() !== undefined;
  }

  async listen(start: StartServer, accept: (connection: Socket) => void): Promise<Closable> {
    const name = `synod-${randomBytes(16).toString('hex')}`;
    const silent = new SilentConnections(this.greeting.length, accept);
    const server = await start(this.#namespace + name, (connection) => silent.add(connection));
    const stop = async (): Promise<void> => {
      silent.dropAll();
      await server.close();
    };
    try {
      const withdraw = await this.#publish(name);
      return {
        async close() {
          // The name must stop counting before it becomes free.
          withdraw();
          await stop();
        },
      };
    } catch (error) {
      await stop();
      throw error;
    }
  }

  async #publish(name: string): Promise<() => void> {
    const endsAt = realTime.now() + publishing.forMs;
    for (;;) {
      try {
        return this.#nameFile.publish(name);
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        const isInUse = code === 'EPERM' || code === 'EBUSY' || code === 'EEXIST';
        if (!isInUse || realTime.now() >= endsAt) throw error;
      }
      await realTime.sleep(publishing.everyMs);
    }
  }
}

/** Holds each new connection back until its greeting has arrived, and passes it on without the greeting. */
class SilentConnections {
  /** The oldest is first. Each has the timer that drops it. */
  readonly #waiting = new Map<Socket, NodeJS.Timeout>();
  readonly #greetingBytes: number;
  readonly #accept: (connection: Socket) => void;

  constructor(greetingBytes: number, accept: (connection: Socket) => void) {
    this.#greetingBytes = greetingBytes;
    this.#accept = accept;
  }

  add(connection: Socket): void {
    const [oldest] = this.#waiting.keys();
    if (oldest && this.#waiting.size >= maxSilent) this.#drop(oldest);
    const timer = realTime.setTimeout(() => this.#drop(connection), greetingMs);
    this.#waiting.set(connection, timer.unref());
    connection.on('error', () => {}); // `close` follows
    connection.once('close', () => this.#forget(connection));
    connection.once('readable', () => this.#readGreeting(connection));
  }

  dropAll(): void {
    for (const connection of this.#waiting.keys()) this.#drop(connection);
  }

  #readGreeting(connection: Socket): void {
    if (connection.read(this.#greetingBytes) === null) return this.#drop(connection);
    this.#forget(connection);
    // A stream notices only in the next tick that its `readable` listener has gone, and until then serves no new one.
    realTime.nextTick(() => this.#accept(connection));
  }

  #drop(connection: Socket): void {
    this.#forget(connection);
    connection.destroy();
  }

  #forget(connection: Socket): void {
    realTime.clearTimeout(this.#waiting.get(connection));
    this.#waiting.delete(connection);
  }
}
