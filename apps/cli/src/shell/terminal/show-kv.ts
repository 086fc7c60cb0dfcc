import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeId } from '@synod/kernel';
import { runKvTui, type KvOverview, type ReplicaUpdate } from '@synod/tui';
import type { LocalKv } from '@synod/lab/internal/cluster';
import { KeyMirror } from '../../cluster/key-mirror.js';
import { RemoteReplicas } from '../../cluster/remote-cluster/remote-replicas.js';
import { renderChanges } from '../../commands/answers/member-answers.js';
import { notifyLauncher } from '../launch/launched.js';
import type { Screen } from '../screen.js';

const pollMs = 500;
/** A server that takes longer counts as not responding. */
const timeoutMs = 2_000;

interface ShowOptions {
  readonly screen: Screen;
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
export async function showKv(local: LocalKv, { screen, notes, hasTerminal, interrupted }: ShowOptions): Promise<void> {
  const monitor = new KvMonitor(local);
  interrupted.catch(() => monitor.close());
  try {
    if (hasTerminal) void monitor.mirrorKeys();
    const overview = await monitor.inspect();
    const updates = monitor.updates(overview, (changes) => screen[hasTerminal ? 'log' : 'print'](...changes));
    if (hasTerminal) {
      notifyLauncher({ hasScreen: true });
      const { signal, control, onLeasesShown } = monitor;
      return await runKvTui({ overview, updates, signal, notes, control, onLeasesShown });
    }
    while (!(await updates.next()).done) {
      if (local.processes.running().length === 0) throw new SynodError('unavailable', 'all servers have exited');
    }
  } finally {
    monitor.close();
    notifyLauncher({ hasScreen: false });
  }
}

/** Polls the servers and the leases, and watches the keys. */
class KvMonitor {
  readonly #local: LocalKv;
  readonly #replicas: RemoteReplicas;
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

  constructor(local: LocalKv) {
    const { id, servers } = local.cluster;
    const kinds = { hasLedger: false, hasRegisters: false, hasReplica: true };
    this.#local = local;
    this.#replicas = new RemoteReplicas({ id, servers, reachedAt: [], ...kinds });
    local.processes.onEnd(({ server, reason }) => this.#messages.push(`${server} exited: ${reason}`));
  }

  /** Actions run in turn, so that a restart waits until the killed process has released its ports. */
  readonly control = (action: 'kill' | 'restart', server: NodeId): void => {
    const { processes } = this.#local;
    this.#lastControl = this.#lastControl
      .then(async () => {
        if (!processes.servers.includes(server)) throw new SynodError('refused', `${server} was not started here`);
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
    const [{ kv }, { signal }] = [this.#local, this];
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
    const { overview, responders } = await this.#replicas.inspect(timeoutMs);
    const revisions = this.#local.servers.map(async ({ id, address, kv }) => {
      const responds = this.#mirror && responders.some(({ status }) => status.id === id);
      const revision = responds ? await kv.revision({ stale: true, timeoutMs }).catch(() => undefined) : undefined;
      return [id, { address, revision }] as const;
    });
    let problem = overview.hasMajority ? undefined : 'showing the last known data';
    const readTtls = async () => {
      const { kv } = this.#local;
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
    const clientPorts = new Map(await Promise.all(revisions));
    const { keys, locks, keysPerLease } = (this.#mirror ?? new KeyMirror([])).state();
    const leases = this.#leases.map((id) => ({ id, keys: keysPerLease.get(id) ?? 0, ...ttls.get(id) }));
    return { ...overview, clientPorts, keys, locks, leases, problem: problem ?? this.#keysProblem };
  }

  close(): void {
    this.#ended.abort();
    this.#replicas.close();
  }

  #pause(): Promise<void> {
    return sleep(pollMs, undefined, { signal: this.signal }).catch(() => {});
  }
}
