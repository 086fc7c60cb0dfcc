import { connect } from '@synod/client';
import type { RegisterLayout } from '@synod/transport/client';
import type { FoundCluster } from './find-clusters.js';

/** The layout of the first server that answers, with the addresses at which the cluster was found. */
export async function layoutOf({ id, servers }: FoundCluster, timeoutMs: number): Promise<RegisterLayout> {
  const client = connect({ servers, cluster: id });
  try {
    const layout = await client.registers.layout(undefined, { timeoutMs });
    const others = layout.nodes.filter((node) => !servers.some((server) => server.id === node.id));
    return { ...layout, nodes: [...servers, ...others] };
  } finally {
    client.close();
  }
}
