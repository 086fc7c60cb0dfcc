import { connect } from '@synod/client';
import { SynodError, type NodeId } from '@synod/kernel';
import type { AdminConnection } from '@synod/transport/client';
import { LedgerCluster, type InitialBalance, type KnownLedger } from '@synod/lab';
import type { FoundCluster } from './find-clusters.js';
import { followAll, RemoteServers } from './remote-servers.js';

/** A ledger whose servers were started elsewhere. A server counts as running if it responds. */
export class RemoteLedger extends LedgerCluster {
  readonly #remote: RemoteServers;
  /** The links of each server that responded when the ledger was opened. */
  readonly #found = new Map<NodeId, readonly NodeId[]>();
  #hasSetLinks = false;

  /** Rejects with `SynodError` if no server returns the accounts. */
  static async open({ id, servers }: Pick<FoundCluster, 'id' | 'servers'>): Promise<RemoteLedger> {
    const remote = new RemoteLedger({ id, servers, homes: await homesAt(id, servers) });
    await followAll(remote.board, remote.servers);
    remote.#findLinks();
    return remote;
  }

  private constructor(known: KnownLedger) {
    super(known);
    this.#remote = new RemoteServers(this.client);
  }

  override isRunning(server: NodeId): boolean {
    return this.board.isAnswering(server);
  }

  override admin(server: NodeId): AdminConnection {
    return this.#remote.connection(server).admin;
  }

  /** Computes the initial balances by undoing a server's blocks on its committed balances. */
  override async initialBalances(): Promise<readonly InitialBalance[]> {
    const heightOf = (server: NodeId) => this.board.get(server)?.status.height ?? 0;
    const whole = this.running().filter((server) => !this.board.get(server)?.status.missing);
    const [tallest] = whole.sort((a, b) => heightOf(b) - heightOf(a));
    if (tallest === undefined) throw new SynodError('unavailable', 'no server with all blocks is responding');
    const { balances, height } = await this.ledger.balanceMap(tallest);
    const initial = new Map(balances.map(({ account, committed }) => [account, committed]));
    const add = (account: string, amount: bigint) => initial.set(account, (initial.get(account) ?? 0n) + amount);
    if (height > 0) {
      for await (const { entries } of this.ledger.blocks(tallest, { limit: height })) {
        for (const { value } of entries) {
          add(value.from, value.amount);
          add(value.to, -value.amount);
        }
      }
    }
    return [...this.homes.keys()].map((id) => ({ id, initial: initial.get(id) ?? 0n }));
  }

  override setLinks(allowed: (server: NodeId) => readonly NodeId[]): Promise<void> {
    this.#hasSetLinks = true;
    return super.setLinks(allowed);
  }

  /**
   * Restores the links that the servers had at first, but only if `setLinks` was called: other changes are not ours to
   * undo. Rejects with `SynodError` on failure.
   */
  async restoreLinks(): Promise<void> {
    if (this.#hasSetLinks) await this.setLinks((server) => this.#found.get(server) ?? this.servers);
  }

  close(): void {
    this.board.close();
    this.client.close();
    this.#remote.close();
  }

  /** Records the current links. Two servers that respond but are not linked are assumed to be cut off on purpose. */
  #findLinks(): void {
    for (const server of this.running()) {
      const connected = this.board.get(server)?.status.connected ?? [];
      const mayBeLinked = (peer: NodeId) => peer === server || connected.includes(peer) || !this.isRunning(peer);
      const links = connected.length > 0 ? this.servers.filter(mayBeLinked) : [];
      this.#found.set(server, links);
      this.foundLinks(server, links);
    }
  }
}

async function homesAt(
  cluster: string,
  servers: Pick<FoundCluster, 'id' | 'servers'>['servers'],
): Promise<ReadonlyMap<string, NodeId>> {
  const client = connect({ servers, cluster });
  try {
    const { balances } = await client.ledger.balanceMap();
    return new Map(balances.map(({ account, home }) => [account, home]));
  } finally {
    client.close();
  }
}
