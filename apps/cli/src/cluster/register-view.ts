import type { NodeId, PerformanceReport } from '@synod/kernel';
import type { Cell } from '@synod/register';
import { tokenKey } from '@synod/tokens';
import type { RegisterReport, SilenceReport } from '@synod/transport/client';
import type { RegisterCluster, ServerState } from '@synod/lab';
import { naming, outOfReach } from '@synod/lab/internal/cluster';

/** How long a server may take to report its state. */
const waitLimitMs = 2000;

/** The state of one register server. */
export interface RegisterLook {
  readonly server: NodeId;
  /** Empty for a server that is not running, because silences do not survive a restart. */
  readonly silences: readonly SilenceReport[];
  /** The cells of its tokens by key, undefined if empty. A key that the server is silent about is absent. */
  readonly cells: ReadonlyMap<string, Cell | undefined>;
}

/** Inspects a register server: through its services if it runs, otherwise through its local data directory. */
export class RegisterView {
  readonly #cluster: RegisterCluster;

  constructor(cluster: RegisterCluster) {
    this.#cluster = cluster;
  }

  state(server: NodeId): ServerState {
    if (!this.#cluster.isRunning(server)) return 'crashed';
    return this.#cluster.isLinked(server) ? 'up' : 'disconnected';
  }

  /** Rejects with `SynodError` if the server does not respond or has no store. */
  async look(server: NodeId): Promise<RegisterLook> {
    const { tokens } = this.#cluster.layout;
    const keys = tokens.filter(({ replicas }) => replicas.includes(server)).map(({ id }) => tokenKey(id));
    if (!this.#cluster.isRunning(server)) {
      if (!this.#cluster.offlineCells) throw outOfReach(server);
      const cells = await this.#cluster.offlineCells(server, keys);
      return { server, silences: [], cells };
    }
    const { registers } = this.#cluster.connection(server);
    const { silences } = await this.#probe(server);
    const cells = await Promise.all(
      keys
        .filter((key) => !silences.some((silence) => hides(silence, key)))
        .map(async (key) => [key, await registers.inspect(key, { timeoutMs: waitLimitMs })] as const),
    );
    return { server, silences, cells: new Map(cells) };
  }

  /** Statistics, with the last `recent` operations. Undefined if the server is down: they are not kept on disk. */
  async performance(server: NodeId, recent: number): Promise<PerformanceReport | undefined> {
    if (!this.#cluster.isRunning(server)) {
      if (!this.#cluster.offlineCells) throw outOfReach(server);
      return undefined;
    }
    await this.#probe(server);
    return this.#cluster.connection(server).node.performance({ recent });
  }

  /** Rejects quickly with `SynodError` if the server runs but does not respond, for example after SIGSTOP. */
  #probe(server: NodeId): Promise<RegisterReport> {
    return naming(server, this.#cluster.connection(server).registers.status({ timeoutMs: waitLimitMs }));
  }
}

/** A silence that is limited to one phase does not hide a cell, because inspection belongs to neither phase. */
function hides({ key: about, phase, active }: SilenceReport, key: string): boolean {
  return active && phase === undefined && (about === undefined || about === key);
}
