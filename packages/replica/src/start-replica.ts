import { checkCluster } from '@synod/cluster/check';
import { SynodError, unknownOptionCheck, type OptionNames, type ServerEvent } from '@synod/kernel';
import { startServer, type RequestGate, type Instruments, type RunOptions } from '@synod/server/embed';
import { Applier } from './applier.js';
import { logApplication } from './log-application.js';
import type { ReplicaOptions } from './options.js';
import { OutcomeRecords, type Log } from './outcome-records.js';
import { Replica } from './replica.js';
import { Thrown } from './thrown.js';

const defaultQuorumTimeoutMs = 60_000;
/** Among so many last events it is looked for why peers refuse this server. */
const refusalsAmong = 1_000;
/** A round may take as long as this to begin. */
const minQuorumTimeoutMs = 2_000;
const warnOfUnknownOptions = unknownOptionCheck(process);
/** Those of `RunOptions` are passed on to the server. */
const knownOptions: OptionNames<ReplicaOptions<never, never> & RunOptions> = {
  cluster: true,
  servers: true,
  id: true,
  apply: true,
  after: true,
  acceptChangedOutcomes: true,
  replacement: true,
  quorumTimeoutMs: true,
  patienceMs: true,
  dataDirectory: true,
  listen: true,
  admin: true,
  allowFaults: true,
  failpoints: true,
  links: true,
  logLevel: true,
  logger: true,
  console: true,
  diskIo: true,
};

/**
 * Starts one server of a replicated state machine. Resolves once the server is listening and has replayed the commands
 * on its disk through `apply`. The other servers need not be running yet.
 *
 * @param options - The cluster, this server's id and data directory, and the `apply` function.
 * @returns The running replica.
 * @throws {@link SynodError} `config` if an option is invalid, an address cannot be bound, or a command ends
 *   differently on replay (returns or throws) than it first did; `disk_cut` if the disk holds less than a peer
 *   remembers.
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
export async function startReplica<Command, Result>(
  options: ReplicaOptions<Command, Result>,
): Promise<Replica<Command, Result>> {
  warnOfUnknownOptions('startReplica', options, knownOptions);
  const { cluster: name, apply, after = 0 } = options;
  const timeoutOption =
    options.quorumTimeoutMs === undefined && 'patienceMs' in options ? 'patienceMs' : 'quorumTimeoutMs';
  const { [timeoutOption]: quorumTimeoutMs = defaultQuorumTimeoutMs } = options;
  if (typeof apply !== 'function') throw new SynodError('config', `apply: must be a function, got ${String(apply)}`);
  if (!Number.isSafeInteger(after) || after < 0) {
    throw new SynodError('config', `after: must be a whole number of at least 0, got ${after}`);
  }
  if (typeof quorumTimeoutMs !== 'number' || !(quorumTimeoutMs >= minQuorumTimeoutMs)) {
    const given = typeof quorumTimeoutMs === 'number' ? quorumTimeoutMs : JSON.stringify(quorumTimeoutMs);
    throw new SynodError(
      'config',
      `${timeoutOption}: must be at least ${minQuorumTimeoutMs} milliseconds, got ${given}`,
    );
  }
  const { acceptChangedOutcomes = false } = options;
  if (typeof acceptChangedOutcomes !== 'boolean') {
    throw new SynodError(
      'config',
      `acceptChangedOutcomes: must be true or false, got ${JSON.stringify(acceptChangedOutcomes)}`,
    );
  }
  const cluster = checkCluster({ cluster: name, servers: options.servers }, 'options of the replica');
  let door!: RequestGate<Log>;
  let events!: Instruments['events'];
  const records = new OutcomeRecords();
  const applier = new Applier(options, records, new Thrown(() => events));
  const server = await startServer({ ...options, cluster }, (instruments) => {
    const application = logApplication(
      { ...options, servers: cluster.servers, quorumTimeoutMs },
      instruments,
      applier,
      records,
    );
    door = application.door;
    events = instruments.events;
    return application;
  });
  try {
    if (server.failed) throw (await server.ended)!;
    await readBack(door, applier);
  } catch (error) {
    await server.stop();
    throw error;
  }
  const whenUnknown = options.replacement
    ? 'accept it with `synod cluster replace`'
    : 'start the others too: the servers of a new cluster must reach each other on first start';
  const advice = () => [whenUnknown, ...refusalsIn(events.last(refusalsAmong))].join('; ');
  return new Replica({ server, door, applier, advice });
}

/** Replays the blocks that were on disk at the start. Each read also writes the outcomes recorded since the one before. */
async function readBack(
  door: RequestGate<Log>,
  applier: Pick<Applier<never, never>, 'height' | 'isReplay' | 'replay' | 'caughtUp'>,
): Promise<void> {
  for (;;) {
    const { blocks } = await door.ask({ type: 'read', from: applier.height + 1 }, 'blocks');
    const stored = blocks.filter((block) => applier.isReplay(block));
    if (stored.length === 0) break;
    for (const block of stored) applier.replay(block);
  }
  applier.caughtUp();
  // Any step applies the blocks that arrived meanwhile. This one comes in a later turn, after the start has resolved.
  door.invoke({ type: 'status' }, () => {});
}

/** Of each peer the last one, unless it has welcomed this server since. */
function refusalsIn(events: readonly ServerEvent[]): string[] {
  const refusals = new Map<string | undefined, string>();
  for (const { kind, fields, message } of events) {
    if (kind === 'link-refused') refusals.set(fields['peer'], message);
    if (kind === 'link-up') refusals.delete(fields['peer']);
  }
  return [...refusals.values()];
}
