import { SynodError, type NodeId } from '@synod/kernel';
import type { ServerConnection } from '@synod/transport/client';
import { RegisterCluster } from '@synod/lab';

/** Fake registers without real servers: token 101, written by R1 and replicated on R2. */
export class FakeRegisters extends RegisterCluster {
  readonly down = new Set<NodeId>();
  readonly refusing = new Set<NodeId>();

  constructor() {
    const replicas = ['R1', 'R2'];
    const nodes = replicas.map((id) => ({ id, address: '127.0.0.1:1' }));
    super({ id: 'fake', layout: { nodes, registers: [], tokens: [{ id: '101', writer: 'R1', replicas }] } });
  }

  override get refusesFaults(): ReadonlySet<NodeId> {
    return this.refusing;
  }

  override isRunning(server: NodeId): boolean {
    return !this.down.has(server);
  }

  override connection(server: NodeId): ServerConnection {
    throw new SynodError('unavailable', `${server} is not there`);
  }
}
