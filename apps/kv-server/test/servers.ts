// Synod's servers and etcd as processes, on free ports and in temporary directories.
import { spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { freeAddresses, newPlace, ServerWorkspace, type Place, type ServerProcess } from '@synod/server/testing';
import { ForeignClient, type Certificates } from './foreign-client.js';

const bin = fileURLToPath(new URL('../bin/synod-kv-server.js', import.meta.url));
const electionTimeoutMs = 60_000;

export interface ServersOptions {
  /** More flags for every server. */
  readonly flags?: readonly string[];
  /** Limits the heap of every server. */
  readonly heapMiB?: number;
  /** More lines for `cluster.yaml`. */
  readonly yaml?: string;
  /** What `leader` connects with, if the servers use TLS. */
  readonly tls?: Certificates;
}

/** The servers S1 to Sn of the cluster `test`. Call `close` at the end. */
export class Servers extends ServerWorkspace {
  readonly ids: readonly string[];
  /** The client ports as `host:port`, in the order of `ids`. */
  readonly endpoints: readonly string[];
  readonly #options: ServersOptions;
  readonly #running = new Map<string, ServerProcess>();

  /** Writes the configuration, and starts nothing. */
  static async make(count: number, options: ServersOptions = {}): Promise<Servers> {
    const servers = new Servers(await newPlace(count), await freeAddresses(count), options);
    await appendFile(servers.configFile, `${options.yaml ?? ''}\n`);
    return servers;
  }

  /** Starts all servers, and waits until they have a leader. */
  static async start(count: number, options: ServersOptions = {}): Promise<Servers> {
    const servers = await Servers.make(count, options);
    try {
      await Promise.all(servers.ids.map((id) => servers.start(id)));
      await servers.leader();
      return servers;
    } catch (error) {
      await servers.close();
      throw error;
    }
  }

  private constructor(place: Place, endpoints: readonly string[], options: ServersOptions) {
    super(place, bin);
    this.ids = place.cluster.servers.map(({ id }) => id);
    this.endpoints = endpoints;
    this.#options = options;
  }

  endpointOf(id: string): string {
    return this.endpoints[this.ids.indexOf(id)]!;
  }

  /** Starts or restarts a server, and waits until its client port is open. */
  async start(id: string, ...flags: string[]): Promise<ServerProcess> {
    const { heapMiB, flags: common = [] } = this.#options;
    const args = ['--client', this.endpointOf(id), ...common, ...flags];
    const server =
      heapMiB === undefined
        ? this.spawn(id, ...args)
        : this.spawnAfter(`export NODE_OPTIONS=--max-old-space-size=${heapMiB}`, id, ...args);
    this.#running.set(id, server);
    await server.logged('client-port-open');
    return server;
  }

  async kill(id: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const server = this.#running.get(id)!;
    this.#running.delete(id);
    await server.kill(signal);
  }

  /** Waits until each running server of a new cluster takes the commands of this release, some moments after the election. */
  async levelEnabled(): Promise<void> {
    await Promise.all([...this.#running.values()].map((server) => server.logged('level-enabled')));
  }

  /** Waits until all running servers name the same one of them as the leader, and returns its id. */
  async leader(): Promise<string> {
    const ids = [...this.#running.keys()];
    const clients = ids.map((id) => new ForeignClient(this.endpointOf(id), this.#options.tls));
    try {
      const agreed = async (): Promise<string> => {
        const all = await Promise.all(clients.map((client) => client.call('Maintenance.Status')));
        const leader = all.findIndex(({ header }) => header && all.every(({ leader }) => leader === header.member_id));
        if (leader < 0) throw new Error(`their status is ${JSON.stringify(all)}`);
        return ids[leader]!;
      };
      return await until(agreed, 'the servers agree on a leader', { timeoutMs: electionTimeoutMs, ignoreErrors: true });
    } finally {
      for (const client of clients) client.close();
    }
  }
}

/** Whether `etcd` and `etcdctl` are on the `PATH`. Tests that need them are skipped otherwise. */
export const hasEtcd: boolean = ['etcd', 'etcdctl'].every((name) => spawnSync(name, ['--help']).status === 0);
if (!hasEtcd) process.stderr.write('etcd and etcdctl are not installed: the tests that need them are skipped\n');

/** Starts `etcd` or `etcdctl` without the caller's settings for them. It dies with this process where it can. */
export function spawnEtcd(program: 'etcd' | 'etcdctl', args: readonly string[]): ChildProcessWithoutNullStreams {
  // etcd 3.4 starts on ARM only with this variable.
  const arch = process.arch === 'arm64' ? { ETCD_UNSUPPORTED_ARCH: 'arm64' } : {};
  const { child } = new Subprocess(program, args, { stdio: 'pipe', env: { PATH: process.env.PATH, ...arch } });
  return child as ChildProcessWithoutNullStreams;
}

export interface Etcd {
  /** `host:port` */
  readonly endpoint: string;
  close(): Promise<void>;
}

/** Starts a cluster of one etcd server, and waits until it serves reads. */
export async function startEtcd(...flags: string[]): Promise<Etcd> {
  const [endpoint, peer] = (await freeAddresses(2)) as [string, string];
  const directory = await mkdtemp(join(tmpdir(), 'synod-etcd-'));
  const child = spawnEtcd('etcd', [
    ...[`--data-dir=${directory}`, `--initial-cluster=default=http://${peer}`],
    ...[`--listen-client-urls=http://${endpoint}`, `--advertise-client-urls=http://${endpoint}`],
    ...[`--listen-peer-urls=http://${peer}`, `--initial-advertise-peer-urls=http://${peer}`],
    ...flags,
  ]);
  let log = '';
  child.stdout.resume();
  child.stderr.setEncoding('utf8').on('data', (text: string) => (log = (log + text).slice(-2_000)));
  const ended = once(child, 'close');
  const close = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
    await rm(directory, { recursive: true, force: true });
  };
  const client = new ForeignClient(endpoint);
  const isServing = async (): Promise<boolean> => {
    if (child.exitCode !== null) throw new Error('etcd has ended');
    return !(await client.call('KV.Range', { key: Buffer.of(0) })).error;
  };
  const serving = until(isServing, 'etcd serves', { timeoutMs: electionTimeoutMs }).catch(() => false);
  const hasStarted = await Promise.race([serving, ended.then(() => false)]).finally(() => client.close());
  if (hasStarted) return { endpoint, close };
  await close();
  throw new Error(`etcd did not start: ${log}`);
}
