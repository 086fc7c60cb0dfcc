import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defaultCluster, freeAddresses, writeCluster, type Cluster } from '@synod/cluster';
import { AdminConnection, NodeConnection } from '@synod/rpc/client';
import { ServerProcess } from './server-process.js';
import { Successor } from './successor.js';

/** A cluster, and a temporary directory that holds its `cluster.yaml`. */
export interface Place {
  readonly cluster: Cluster;
  readonly directory: string;
}

const configFileIn = (directory: string): string => join(directory, 'cluster.yaml');

/** A cluster named `test` of S1 to S`servers` on free addresses of this machine. `more` adds registers or tokens. */
export async function newPlace(
  servers: number,
  more: Partial<Pick<Cluster, 'registers' | 'tokens'>> = {},
): Promise<Place> {
  const addresses = await freeAddresses(servers);
  const cluster = { ...defaultCluster(servers, { id: 'test', addresses }), ...more };
  const directory = await mkdtemp(join(tmpdir(), 'synod-server-'));
  await writeFile(configFileIn(directory), writeCluster(cluster));
  return { cluster, directory };
}

/**
 * A test's cluster in a temporary directory. Tracks the processes and connections that the test opens, and closes them
 * at the end.
 */
export class ServerWorkspace {
  readonly cluster: Cluster;
  readonly directory: string;
  readonly #bin: string;
  readonly #opened: { close(): unknown }[] = [];

  /** `bin`: the file of the command that runs one server. */
  constructor({ cluster, directory }: Place, bin: string) {
    this.cluster = cluster;
    this.directory = directory;
    this.#bin = bin;
  }

  get configFile(): string {
    return configFileIn(this.directory);
  }

  dataOf(id: string): string {
    return join(this.directory, 'data', id);
  }

  addressOf(id: string): string {
    return this.cluster.servers.find((server) => server.id === id)!.address;
  }

  /** Starts the server `id` in a child process, with its usual flags followed by `args`. */
  spawn(id: string, ...args: string[]): ServerProcess {
    return this.run(...this.#flags(id), ...args);
  }

  /** Like `spawn`, in a shell that first runs `command`, such as `ulimit -f 300` to limit files to 300 KiB. */
  spawnAfter(command: string, id: string, ...args: string[]): ServerProcess {
    const within = ['bash', '-c', `${command} && exec "$@"`, 'bash'];
    return this.keep(new ServerProcess(this.#bin, [...this.#flags(id), ...args], within));
  }

  /** Runs the server's command with exactly these arguments, without the usual flags. */
  run(...args: string[]): ServerProcess {
    return this.keep(new ServerProcess(this.#bin, args));
  }

  /**
   * Prepares a replacement for the server `id`, with a new data directory and address, but does not start it. `args`
   * are extra flags.
   */
  async successor(id: string, ...args: string[]): Promise<Successor> {
    const [address] = await freeAddresses(1);
    const place = ['--data', this.dataOf(`${id}-new`), '--listen', address!, '--replacement'];
    return this.keep(new Successor(id, address!, () => this.spawn(id, ...place, ...args)));
  }

  admin(id: string): AdminConnection {
    return this.keep(new AdminConnection(this.addressOf(id), { cluster: this.cluster.id }));
  }

  node(id: string): NodeConnection {
    return this.keep(new NodeConnection(this.addressOf(id), { cluster: this.cluster.id }));
  }

  /** Registers a resource to be closed with the workspace, and returns it. */
  keep<T extends { close(): unknown }>(opened: T): T {
    this.#opened.push(opened);
    return opened;
  }

  /** Ends everything, last opened first, and removes the directory. */
  async close(): Promise<void> {
    for (const one of this.#opened.splice(0).reverse()) await one.close();
    await rm(this.directory, { recursive: true, force: true });
  }

  #flags(id: string): string[] {
    return ['--config', this.configFile, '--id', id, '--data', this.dataOf(id)];
  }
}
