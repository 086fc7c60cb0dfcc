import { MemoryNetwork, MemoryStorage, systemClock, type NodeId } from '@synod/kernel';
import type { ReplicaOptions } from '../options.js';
import type { Replica } from '../replica.js';
import { MemoryServer, type MemoryServerOptions } from './memory-server.js';
import { checkLogger, memoryAddress, reportTo, tuning } from './settings.js';

export interface MemoryReplicaOptions<Command>
  extends
    Pick<MemoryServerOptions<Command>, 'machine' | 'quorumTimeoutMs'>,
    Pick<ReplicaOptions<never, never>, 'logger'> {
  readonly id: NodeId;
}

/**
 * Starts a cluster of one server, without ports or files. Resolves when it leads.
 *
 * @throws `SynodError` `config` if the logger is invalid.
 */
export async function startMemoryReplica<Command, Result>(
  options: MemoryReplicaOptions<Command>,
): Promise<Replica<Command, Result>> {
  const { id, machine, quorumTimeoutMs, logger } = options;
  checkLogger(logger);
  const founders = [{ id, address: memoryAddress(1) }];
  const server = new MemoryServer<Command, Result>({
    log: { self: id, founders, tuning, random: Math.random, wallClock: () => Date.now() },
    clock: systemClock,
    machine,
    quorumTimeoutMs,
    report: reportTo(logger, id),
    network: new MemoryNetwork(),
    storage: new MemoryStorage(),
  });
  try {
    await server.start();
    await server.replica.sync({ timeoutMs: quorumTimeoutMs });
    return server.replica;
  } catch (error) {
    server.end();
    throw error;
  }
}
