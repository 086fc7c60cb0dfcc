import type { LedgerClient } from '@synod/client';
import { SynodError, type NodeId } from '@synod/kernel';
import type { AdminConnection } from '@synod/transport/client';
import { LedgerCluster, type InitialBalance } from '@synod/lab';

/** A fake ledger without real servers. S1 to S3 are each the home of an account of the same name. */
export class FakeLedger extends LedgerCluster {
  readonly down = new Set<NodeId>();
  /** The methods of its client. */
  answers: Partial<LedgerClient> = {};
  /** Settles when links are changed. */
  linking: Promise<void> = Promise.resolve();

  constructor() {
    const ids = ['S1', 'S2', 'S3'];
    super({
      id: 'fake',
      servers: ids.map((id) => ({ id, address: '127.0.0.1:1' })),
      homes: new Map(ids.map((id) => [id, id])),
    });
  }

  override isRunning(server: NodeId): boolean {
    return !this.down.has(server);
  }

  override admin(server: NodeId): AdminConnection {
    throw new SynodError('unavailable', `${server} is not there`);
  }

  override async initialBalances(): Promise<readonly InitialBalance[]> {
    return this.servers.map((id) => ({ id, initial: 100n }));
  }

  override get ledger(): LedgerClient {
    const balances = [...this.homes].map(([account, home]) => ({
      account,
      home,
      committed: 100n,
      spendable: 100n,
      pending: 0,
    }));
    const balanceMap: LedgerClient['balanceMap'] = async (server = 'S1') => ({ server, height: 0, balances });
    return { balanceMap, ...this.answers } as LedgerClient;
  }

  override async setLinks(allowed: (server: NodeId) => readonly NodeId[]): Promise<void> {
    await this.linking;
    for (const server of this.servers) this.foundLinks(server, allowed(server));
  }
}
