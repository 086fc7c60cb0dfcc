// A register server with an empty disk copies from its peers. It cannot tell that they have lost theirs too, and that it
// will wait for ever. Only somebody who asks all of them can.
import { quorumSize, SynodError, type NodeId } from '@synod/kernel';
import { RegisterConnection } from '@synod/transport/client';
import type { ServerStatus } from '../commands/operate/status-answer.js';

interface EmptyServer {
  readonly id: NodeId;
  /** A peer has told it of a former disk. Otherwise no peer has confirmed it yet, and this may be its first start. */
  readonly recovering: boolean;
  readonly replicaSets: readonly (readonly NodeId[])[];
}

/** Replaces what such servers say about their recovery with what the operator must do. */
export async function explainLostMajority(
  servers: readonly ServerStatus[],
  addressOf: (server: ServerStatus) => string,
  timeoutMs: number,
): Promise<ServerStatus[]> {
  const unready = servers.filter(({ state }) => state === 'not-ready');
  const answers = await Promise.all(unready.map((server) => askIfEmpty(addressOf(server), timeoutMs)));
  const empty = answers.filter((answer) => answer !== undefined);
  const stuck = new Set<NodeId>();
  const recovering = empty.filter((server) => server.recovering);
  for (const replicas of recovering.flatMap(({ replicaSets }) => replicaSets)) {
    const lost = replicas.filter((replica) => empty.some(({ id }) => id === replica));
    const hasMajority = replicas.length - lost.length >= quorumSize(replicas.length);
    // A single empty disk is filled by all the others, even in a set of two.
    if (hasMajority || lost.length === 1) continue;
    for (const id of lost) stuck.add(id);
  }
  const problem =
    `${[...stuck].join(', ')} have empty disks, and no majority is left to fill them: mount their former disks, or stop ` +
    'all servers and run `synod recover` (docs/operating/backups.md#a-lost-majority)';
  return servers.map((server) => (stuck.has(server.id) ? { ...server, problem, warning: undefined } : server));
}

async function askIfEmpty(address: string, timeoutMs: number): Promise<EmptyServer | undefined> {
  const connection = new RegisterConnection(address);
  try {
    const { node, recovering, cells, peers } = await connection.status({ timeoutMs });
    const isUnconfirmed = cells === 0 && peers.every(({ linked, knowsThis }) => linked && !knowsThis);
    if (!recovering && !isUnconfirmed) return undefined;
    const { registers, tokens } = await connection.layout({ timeoutMs });
    return { id: node, recovering, replicaSets: [...registers, ...tokens].map(({ replicas }) => replicas) };
  } catch (error) {
    // Its own status is then all that there is to show.
    if (error instanceof SynodError) return undefined;
    throw error;
  } finally {
    connection.close();
  }
}
