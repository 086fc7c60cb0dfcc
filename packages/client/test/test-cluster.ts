import { RegisterTestCluster, type RegisterTestClusterOptions, type TestNode } from '@synod/transport/testing';
import { connect, type ConnectOptions, type SynodClient } from '../src/index.js';

/** Registers on three nodes, and clients of them. `one/*` is written by S1, `any/*` by all. */
export interface TestCluster {
  readonly testCluster: RegisterTestCluster;
  readonly client: (options?: Partial<ConnectOptions>) => SynodClient;
  readonly node: (id: string) => TestNode;
}

export const three = ['S1', 'S2', 'S3'];

const registers = [
  { key: 'one/*', writer: 'S1', replicas: three },
  { key: 'any/*', writer: 'any', replicas: three },
  { key: 'pair', writer: 'S2', replicas: ['S2', 'S3'] },
];

/** Starts test clusters; `afterEach` closes what a test opened, however it ended. */
export function testClusters(
  afterEach: (close: () => Promise<void>) => void,
): (options?: Partial<RegisterTestClusterOptions>) => Promise<TestCluster> {
  const open: RegisterTestCluster[] = [];
  const clients: SynodClient[] = [];
  afterEach(async () => {
    for (const client of clients.splice(0)) client.close();
    for (const testCluster of open.splice(0)) await testCluster.close();
  });
  return async (options) => {
    const testCluster = await RegisterTestCluster.serve({ nodes: three, registers, ...options });
    open.push(testCluster);
    return {
      testCluster,
      node: (id) => testCluster.node(id),
      client(given) {
        const client = connect({ servers: testCluster.addresses, ...given });
        clients.push(client);
        return client;
      },
    };
  };
}

/** Operations of one type that a node was asked for. */
export function asked(node: TestNode, type: string): number {
  return node.commands.filter((command) => command.type === type).length;
}

export function text(value: Uint8Array | undefined): string | undefined {
  return value && Buffer.from(value).toString();
}
