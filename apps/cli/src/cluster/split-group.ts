// The register servers of one group must have one cluster id. Each can only say which peers it refuses, so this asks all.
import { SynodError, type NodeId } from '@synod/kernel';
import { groupsAmong, type Group } from '@synod/register/internal/layouts';
import { RegisterConnection } from '@synod/transport/client';
import { areOfOtherHistories } from '@synod/transport/internal/other-history';
import type { ServerStatus } from '../commands/operate/status-answer.js';

/** A server that has reported a cluster id. */
interface ServerWithId {
  readonly id: NodeId;
  readonly address: string;
  readonly founding: string;
}

/** Names the parts of each split group in the statuses of its servers. */
export async function explainSplits(
  servers: readonly ServerStatus[],
  withId: readonly ServerWithId[],
  timeoutMs: number,
): Promise<readonly ServerStatus[]> {
  // A server that has missed a restore has another id too. It is merely outdated, and its peers give the right advice.
  const linkProblems = servers.flatMap(({ peers = [] }) => peers.flatMap(({ problem }) => problem ?? []));
  const hasMissedRestore = linkProblems.some((problem) => problem.includes('another generation'));
  if (hasMissedRestore || partsOf(withId).length < 2) return servers;
  const groups = await groupsAt(withId[0]!.address, timeoutMs);
  return servers.map((server) => {
    const parts = partsOf(withId.filter(({ id }) => groups.get(server.id)?.has(id)));
    if (parts.length < 2) return server;
    const names = parts.map((part) => `{${[...part].join(', ')}}`).join(' and ');
    const split = `its group is split: ${names} have different cluster ids (docs/operating/backups.md#a-split-group)`;
    // A server that is not ready takes the other part for absent, and would advise starting it.
    if (server.state === 'not-ready') return { ...server, problem: split };
    return { ...server, warning: server.warning === undefined ? split : `${split}; ${server.warning}` };
  });
}

/** Divides servers by their cluster ids. */
function partsOf(servers: readonly ServerWithId[]): Group[] {
  const alike = servers.map((server) =>
    servers.filter((other) => !areOfOtherHistories(server, other)).map(({ id }) => id),
  );
  return [...new Set(groupsAmong(alike).values())];
}

/** The group of each server. Empty if the layout cannot be read, so that the servers' own statuses are all that is shown. */
async function groupsAt(address: string, timeoutMs: number): Promise<ReadonlyMap<NodeId, Group>> {
  const connection = new RegisterConnection(address);
  try {
    const { registers, tokens } = await connection.layout({ timeoutMs });
    return groupsAmong([...registers, ...tokens].map(({ replicas }) => replicas));
  } catch (error) {
    if (error instanceof SynodError) return new Map();
    throw error;
  } finally {
    connection.close();
  }
}
