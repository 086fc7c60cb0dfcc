import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeId } from '@synod/kernel';
import { openKv, type Kv } from '@synod/kv';
import type { AttachedStore } from '@synod/kv/internal/attach';
import { runKvTui, type KeyRow, type KvOverview, type ReplicaUpdate } from '@synod/tui';
import type { LocalKv } from '@synod/lab/internal/cluster';
import { remoteTls, tlsOptionsOf } from '@synod/transport/internal/client-tls';
import { KeyMirror, wholeValue } from '../../cluster/key-mirror.js';
import type { RemoteKvServers, ServersOverview } from '../../cluster/remote-cluster/remote-kv-servers.js';
import { RemoteReplicas } from '../../cluster/remote-cluster/remote-replicas.js';
import { serversOf, type Servers } from '../../cluster/shared-store.js';
import { renderChanges } from '../../commands/operate/member-answers.js';
import { notifyLauncher } from '../launch/launched.js';
import type { Screen } from '../screen.js';

const pollMs = 500;
/** A server that takes longer counts as not responding. */
const timeoutMs = 2_000;

interface Store {
  readonly kv: Kv;
  readonly servers: Servers;
  /** Only for servers that were started here. */
  readonly processes?: LocalKv['processes'];
}

interface ShowOptions {
  /** Receives the changes of the servers. */
  readonly screen?: Screen;
  /** How to connect, and where the data is. */
  readonly notes: readonly string[];
  readonly hasTerminal: boolean;
  /** Ends the display when it rejects. */
  readonly interrupted: Promise<never>;
}

/**
 * Shows a local key-value store until the user quits. Without a terminal, it prints the changes of the servers, and
 * rejects with `SynodError` `unavailable` when all have exited.
 */
export function showKv(local: LocalKv, options: ShowOptions): Promise<void> {
  const { id, servers } = local.cluster;
  const kinds = { hasLedger: false, hasRegisters: false, hasReplica: true };
  const replicas = new RemoteReplicas({ id, servers, reachedAt: [], ...kinds });
  const inspect = async (): Promise<ServersOverview> => {
    const { overview, responders } = await replicas.inspect(timeoutMs);
    const revisions = local.servers.map(async ({ id, address, kv }) => {
      const responds = options.hasTerminal && responders.some(({ status }) => status.id === id);
      const revision = responds ? await kv.revision({ stale: true, timeoutMs }).catch(() => undefined) : undefined;
      return [id, { address, revision }] as const;
    });
    return { ...overview, clientPorts: new Map(await Promise.all(revisions)) };
  };
  return show({ ...local, servers: { inspect, close: () => replicas.close() } }, options);
}

/** Shows a store that runs elsewhere on the terminal until the user quits, and then closes `servers`. */
export async function attachKv(servers: RemoteKvServers, interrupted: Promise<never>): Promise<void> {
  const endpoints = servers.endpoints.join(',');
  const tls = tlsOptionsOf(remoteTls());
  const kv = await openKv({ endpoints, tls, learnEndpoints: true });
  const notes = [
    tls ? 'To connect, add your certificates to one of these:' : 'To connect:',
    `synod kv list --connect ${endpoints}`,
    `await openKv({ endpoints: '${endpoints}' })`,
  ];
  try {
    await Promise.race([interrupted, show({ kv, servers }, { notes, hasTerminal: true, interrupted })]);
  } finally {
    await kv.close();
    process.stdin.destroy();
  }
}

/** Shows a shared store on the terminal until the user quits. */
export async function showSharedKv(
  store: AttachedStore,
  dataDirectory: string,
  interrupted: Promise<never>,
): Promise<void> {
  const notes = ['To connect:', `synod kv list --data ${dataDirectory}`];
  try {
    const servers = await Promise.race([interrupted, serversOf(store, dataDirectory)]);
    await Promise.race([interrupted, show({ kv: store.kv, servers }, { notes, hasTerminal: true, interrupted })]);
  } finally {
    process.stdin.destroy();
  }
}

async function show(store: Store, { screen, notes, hasTerminal, interrupted }: ShowOptions): Promise<void> {
  const monitor = new KvMonitor(store);
  interrupted.catch(() => monitor.close());
  try {
    if (hasTerminal) void monitor.mirrorKeys();
    const overview = await monitor.inspect();
    const updates = monitor.updates(overview, (changes) => screen?.[hasTerminal ? 'log' : 'print'](...changes));
    if (hasTerminal) {
      notifyLauncher({ hasScreen: true });
      const { signal, control, onLeasesShown } = monitor;
      const readValue = (row: KeyRow): Promise<string | undefined> => wholeValue(store.kv, row);
      const isAttached = !store.processes;
      return await runKvTui({ overview, updates, signal, notes, control, onLeasesShown, readValue, isAttached });
    }
    while (!(await updates.next()).done) {
      if (store.processes?.running().length === 0) throw new SynodError('unavailable', 'all servers have exited');
    }
  } finally {
    monitor.close();
    notifyLauncher({ hasScreen: false });
  }
}

/** Polls the servers and the leases, and watches the keys. */
class KvMonitor {
  readonly #store: Store;
  readonly #ended = new AbortController();
  readonly signal = this.#ended.signal;
  /** Lines for the next update. */
  readonly #messages: string[] = [];
  /** Undefined without a terminal. Then neither keys nor leases are read. */
  #mirror: KeyMirror | undefined;
  #keysProblem: string | undefined;
  #leases: readonly bigint[] = [];
  #shownLeases: readonly bigint[] = [];
  #lastControl = Promise.resolve();

  constructor(store: Store) {
    this.#store = store;
    store.processes?.onEnd(({ server, reason }) => this.#messages.push(`${server} exited: ${reason}`));
  }

  /** Actions run in turn, so that a restart waits until the killed process has released its ports. */
  readonly control = (action: 'kill' | 'restart', server: NodeId): void => {
    const { processes } = this.#store;
    this.#lastControl = this.#lastControl
      .then(async () => {
        if (!processes?.servers.includes(server)) throw new SynodError('refused', `${server} was not started here`);
        if (action === 'kill') return processes.crash(server);
        processes.start(server);
        this.#messages.push(`${server} is starting`);
      })
      .catch((error: Error) => void this.#messages.push(error.message));
  };

  readonly onLeasesShown = (leases: readonly bigint[]): void => {
    this.#shownLeases = leases;
  };

  /** Lists the keys and follows their changes. After a failure, it lists them again. */
  async mirrorKeys(): Promise<void> {
    const [{ kv }, { signal }] = [this.#store, this];
    this.#mirror = new KeyMirror([]);
    while (!signal.aborted) {
      try {
        const revision = await kv.revision({ signal });
        const mirror = (this.#mirror = new KeyMirror(await kv.list('', { revision, signal })));
        this.#keysProblem = undefined;
        for await (const event of kv.watch('', { prefix: true, fromRevision: revision + 1, signal })) {
          mirror.apply(event);
        }
      } catch (error) {
        this.#keysProblem = `cannot read the keys: ${(error as Error).message}`;
      }
      await this.#pause();
    }
  }

  async *updates(before: KvOverview, log: (changes: string[]) => void): AsyncGenerator<ReplicaUpdate<KvOverview>> {
    for (;;) {
      await this.#pause();
      const overview = await this.inspect();
      if (this.signal.aborted) return;
      const changes = [...this.#messages.splice(0), ...renderChanges(before, overview)];
      if (changes.length > 0) log(changes);
      yield { overview, changes: changes.length > 0 ? [changes.join('; ')] : [] };
      before = overview;
    }
  }

  async inspect(): Promise<KvOverview> {
    const overview = await this.#store.servers.inspect(timeoutMs);
    let problem = overview.hasMajority ? undefined : 'showing the last known data';
    const readTtls = async () => {
      const { kv } = this.#store;
      if (!this.#mirror || !overview.hasMajority) return [];
      this.#leases = (await kv.leases({ timeoutMs })).sort((a, b) => (a < b ? -1 : 1));
      return Promise.all(this.#shownLeases.map(async (id) => [id, await kv.timeToLive(id, { timeoutMs })] as const));
    };
    const ttls = new Map(
      await readTtls().catch(() => {
        problem = 'the leases may be out of date';
        return [];
      }),
    );
    const { keys, locks, keysPerLease } = (this.#mirror ?? new KeyMirror([])).state();
    const leases = this.#leases.map((id) => ({ id, keys: keysPerLease.get(id) ?? 0, ...ttls.get(id) }));
    return { ...overview, keys, locks, leases, problem: problem ?? this.#keysProblem };
  }

  close(): void {
    this.#ended.abort();
    this.#store.servers.close();
  }

  #pause(): Promise<void> {
    return sleep(pollMs, undefined, { signal: this.signal }).catch(() => {});
  }
}
