import { SynodError, type NodeId, type PerformanceReport } from '@synod/kernel';
import type { AccountId, BalanceMap, LedgerBlock, LedgerCommand, LedgerResult, LocalLog } from '@synod/ledger';
import type { InitialBalance, LedgerCluster } from './ledger-cluster.js';
import { naming, outOfReach } from './out-of-reach.js';

/** The state of a server, shown beside its data. */
export type ServerState = 'up' | 'disconnected' | 'crashed';

/** How long a server may take to show that it is alive. */
const probeMs = 2000;

/** Reads a server's ledger: through its client service if it runs, otherwise from its local data directory. */
export class LedgerView {
  readonly #cluster: LedgerCluster;

  constructor(cluster: LedgerCluster) {
    this.#cluster = cluster;
  }

  get servers(): readonly NodeId[] {
    return this.#cluster.servers;
  }

  get homes(): ReadonlyMap<AccountId, NodeId> {
    return this.#cluster.homes;
  }

  initialBalances(): Promise<readonly InitialBalance[]> {
    return this.#cluster.initialBalances();
  }

  state(server: NodeId): ServerState {
    if (!this.#cluster.isRunning(server)) return 'crashed';
    return this.#cluster.isLinked(server) || this.servers.length === 1 ? 'up' : 'disconnected';
  }

  /**
   * Rejects quickly with `SynodError` if the server runs but does not respond (for example after SIGSTOP), or if it is
   * down and its data is not on this machine.
   */
  async probe(server: NodeId): Promise<void> {
    if (!this.#cluster.isRunning(server)) {
      if (!this.#cluster.askOffline) throw outOfReach(server);
      return;
    }
    await naming(server, this.#cluster.ledger.status(server, { timeoutMs: probeMs }));
  }

  /** Statistics, with the last `recent` transfers. Undefined if the server is down: they are not kept on disk. */
  async performance(server: NodeId, recent: number): Promise<PerformanceReport | undefined> {
    await this.probe(server);
    return this.#cluster.isRunning(server) ? this.#cluster.client.performance(server, { recent }) : undefined;
  }

  async height(server: NodeId): Promise<number> {
    return (await this.balanceMap(server)).height;
  }

  async balanceMap(server: NodeId): Promise<BalanceMap> {
    if (this.#cluster.isRunning(server)) return naming(server, this.#cluster.ledger.balanceMap(server));
    return expectResult(await this.#offline(server, { type: 'balance-map' }), 'balance-map').map;
  }

  async log(server: NodeId, after = 0): Promise<LocalLog> {
    if (this.#cluster.isRunning(server)) return naming(server, this.#cluster.ledger.log(server, { after }));
    return expectResult(await this.#offline(server, { type: 'log', after }), 'log').log;
  }

  /** Yields blocks in order of height, except those that the server has skipped and not filled in yet. */
  async *blocks(server: NodeId, from = 1): AsyncIterable<LedgerBlock> {
    if (this.#cluster.isRunning(server)) {
      yield* this.#cluster.ledger.blocks(server, { from });
      return;
    }
    for (let next = from; ;) {
      const { blocks, height } = expectResult(
        await this.#offline(server, { type: 'blocks', from: next, limit: Number.MAX_SAFE_INTEGER }),
        'blocks',
      );
      for (const block of blocks) yield block;
      next = (blocks.at(-1)?.height ?? height) + 1;
      if (next > height) return;
    }
  }

  async #offline(server: NodeId, command: LedgerCommand): Promise<LedgerResult> {
    if (!this.#cluster.askOffline) throw outOfReach(server);
    return this.#cluster.askOffline(server, command);
  }
}

function expectResult<K extends LedgerResult['type']>(
  result: LedgerResult,
  type: K,
): Extract<LedgerResult, { type: K }> {
  if (result.type === 'error') throw result.error;
  if (result.type !== type) throw new SynodError('internal', `asked for ${type}, got ${result.type}`);
  return result as Extract<LedgerResult, { type: K }>;
}
