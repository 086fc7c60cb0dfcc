// The sockets of a shared store on Linux and macOS. They have no authentication, so the permissions of their folder are
// their access control.
import { randomBytes } from 'node:crypto';
import { chmod, lstat, rename, rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { connectTo } from '@synod/rpc/internal/connection/local-socket';
import { isSameFile } from '@synod/storage/internal/portable-files';
import { shortPathTo, type ShortPath } from './short-path.js';
import {
  fileNames,
  refusal,
  type Closable,
  type SharedSocket,
  type SocketPlatform,
  type StartServer,
} from './sockets.js';

const onlyOwner = 0o700;
/** The errors of `bind` on a file system that has no sockets. The folder's rights were checked before. */
const withoutSockets = new Set<string | undefined>(['ENOTSUP', 'EOPNOTSUPP', 'EPERM', 'EACCES', 'EINVAL', 'ENOSYS']);

export const unixSockets: SocketPlatform = {
  async makePrivate(folder) {
    const { uid } = await lstat(folder);
    if (uid !== process.geteuid!()) {
      throw refusal(`${folder} belongs to the user ${uid}, and only that user's processes can share the store`);
    }
    // Reset the permissions. Copying the folder, or a platform that assigns volumes to a group, may have widened them.
    await chmod(folder, onlyOwner);
    const { mode } = await lstat(folder);
    if ((mode & 0o777) !== onlyOwner) throw refusal(`the file system of ${folder} cannot keep other users out`);
  },

  async socketsIn(folder) {
    const shortPath = await shortPathTo(folder);
    return {
      grpc: new UnixSocket(folder, fileNames.grpc, shortPath),
      frames: new UnixSocket(folder, fileNames.frames, shortPath),
      close: () => shortPath.close(),
    };
  },
};

class UnixSocket implements SharedSocket {
  readonly address: string;
  readonly #folder: string;
  readonly #name: string;
  readonly #shortPath: ShortPath;

  constructor(folder: string, name: string, shortPath: ShortPath) {
    this.address = `unix:${join(folder, name)}`;
    this.#folder = folder;
    this.#name = name;
    this.#shortPath = shortPath;
  }

  locate(): string | undefined {
    try {
      return this.#pathOf(this.#name);
    } catch {
      return undefined; // the next attempt to connect tries again
    }
  }

  isServed(): Promise<boolean> {
    return new Promise((resolve) => {
      const connection = connectTo(this, () => {
        connection.destroy();
        resolve(true);
      });
      connection.on('close', () => resolve(false));
    });
  }

  /**
   * Binds a temporary name, and renames that. Binding the final name would be unsafe: Node deletes the bound path when
   * it stops listening, and if the data directory was replaced, that path belongs to another server by then.
   */
  async listen(start: StartServer, accept: (connection: Socket) => void): Promise<Closable> {
    // The temporary name is as long as the final one, so it also fits the length limit for socket paths.
    const temporary = this.#pathOf(randomBytes(this.#name.length / 2).toString('hex'));
    const server = await start(temporary, accept).catch((error: Error) => {
      const { code } = (error.cause ?? error) as NodeJS.ErrnoException;
      if (!withoutSockets.has(code)) throw error;
      throw refusal(`a Unix socket cannot be created in ${this.#folder} (${code}), as on many network and VM mounts`);
    });
    try {
      await chmod(temporary, 0o600);
      const own = await lstat(temporary, { bigint: true });
      await rename(temporary, this.#pathOf(this.#name));
      const removeOwn = async (): Promise<void> => {
        const path = this.#pathOf(this.#name);
        const found = await lstat(path, { bigint: true });
        if (isSameFile(found, own)) await rm(path);
      };
      return {
        async close() {
          await removeOwn().catch(() => {}); // the next owner replaces what is left
          await server.close();
        },
      };
    } catch (error) {
      await server.close();
      throw error;
    }
  }

  #pathOf(name: string): string {
    return join(this.#shortPath.get(), name);
  }
}
