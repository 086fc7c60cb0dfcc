import type { NodeId } from '@synod/kernel';
import { registerMachine, type Cell, type RegisterProtocol } from '@synod/register';
import { replicationIn, type RegisterConfig } from '@synod/tokens';
import { askOffline } from './offline-machine.js';

/**
 * Reads these registers from a stopped server's data; an empty one is undefined. Rejects with `SynodError` if there is
 * no store, or the server is not a replica of one of them.
 */
export async function offlineCells(
  config: RegisterConfig,
  self: NodeId,
  directory: string,
  keys: readonly string[],
): Promise<Map<string, Cell | undefined>> {
  const definition = registerMachine({
    self,
    members: config.servers.map(({ id }) => id),
    replicaSetOf: replicationIn(config),
    random: () => 0,
  });
  const commands = keys.map((key) => ({ type: 'inspect', key }) as const);
  const results = await askOffline<RegisterProtocol>(directory, definition, commands);
  return new Map(results.map((result, i) => [keys[i]!, cellOf(result)]));
}

function cellOf(result: RegisterProtocol['result']): Cell | undefined {
  if (result.type === 'error') throw result.error;
  return result.type === 'cell' ? result.cell : undefined;
}
