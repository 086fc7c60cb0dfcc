import { finishSettingAside, instanceIdIn } from '@synod/server/internal/instance-store';
import { checkOptions, usableOptions } from './check-options.js';
import type { GivenInstanceOptions, GivenReplicaOptions } from './options.js';
import type { Replica } from './replica.js';
import { ReplicaServer } from './server/replica-server.js';

/**
 * Starts one server of a replicated state machine. Resolves once the server is listening and has restored the snapshot
 * and replayed the commands on its disk. The other servers need not be running yet.
 *
 * @param options - The cluster, this server's id and data directory, and the `apply` function: see
 *   {@link ReplicaOptions}.
 * @returns The running replica.
 * @throws {@link SynodError} `config` if an option is invalid, an address cannot be bound, or `apply` throws on replay
 *   for a command that originally succeeded; `disk_cut` if the disk holds less than a peer remembers.
 * @throws {@link DataDirectoryError} if this server cannot use the data directory.
 *
 * @example A replicated counter. In production each server is a process on its own machine.
 * ```ts
 * import { startReplica } from '@synod/replica';
 *
 * const servers = [1, 2, 3].map((n) => ({ id: `S${n}`, address: `127.0.0.1:${7000 + n}` }));
 * const replicas = await Promise.all(
 *   servers.map(({ id }) => {
 *     let total = 0;
 *     const apply = (amount: number) => (total += amount);
 *     return startReplica({ cluster: 'counter', servers, id, dataDirectory: `data/${id}`, apply });
 *   }),
 * );
 * console.log(await replicas[0]!.submit(2)); // 2 on the first run
 * console.log(await replicas[1]!.submit(3)); // 5
 * for (const replica of replicas) await replica.stop();
 * ```
 */
export function startReplica<Command, Result>(
  // This overload accepts both kinds of options, because an editor completes an unfinished call from the first one
  // only.
  options: GivenInstanceOptions<Command, Result> | GivenReplicaOptions<Command, Result>,
): Promise<Replica<Command, Result>>;
export function startReplica<Command, Result>(
  options: GivenReplicaOptions<Command, Result>,
): Promise<Replica<Command, Result>>;
export async function startReplica<Command, Result>(
  options: GivenReplicaOptions<Command, Result> | GivenInstanceOptions<Command, Result>,
): Promise<Replica<Command, Result>> {
  let usable = usableOptions(options as GivenReplicaOptions<Command, Result>);
  if (usable.discover !== undefined) {
    if (typeof usable.dataDirectory === 'string') await finishSettingAside(usable.dataDirectory);
    usable = { ...usable, id: usable.id ?? (await instanceIdIn(usable.dataDirectory)) };
  }
  return new ReplicaServer(usable, checkOptions(usable)).start();
}
