import { inspect } from 'node:util';
import type { Cluster } from '@synod/cluster';
import { checkCluster } from '@synod/cluster/check';
import { addressPattern } from '@synod/cluster/vocabulary';
import { SynodError, unknownOptionCheck, type OptionNames } from '@synod/kernel';
import type { RunOptions } from '@synod/server/embed';
import type { ReplicaOptions } from './options.js';

const defaultQuorumTimeoutMs = 60_000;
/** An election may take as long as this. */
const minQuorumTimeoutMs = 2_000;
const warnOfUnknownOptions = unknownOptionCheck(process);
/** Those of `RunOptions` are passed on to the server. */
const knownOptions: OptionNames<ReplicaOptions<never, never> & RunOptions> = {
  cluster: true,
  servers: true,
  address: true,
  join: true,
  learner: true,
  id: true,
  apply: true,
  snapshot: true,
  restore: true,
  snapshotEvery: true,
  codec: true,
  version: true,
  after: true,
  acceptChangedOutcomes: true,
  replacement: true,
  quorumTimeoutMs: true,
  patienceMs: true,
  dataDirectory: true,
  listen: true,
  admin: true,
  access: true,
  allowFaults: true,
  failpoints: true,
  links: true,
  logLevel: true,
  logMaxBytes: true,
  logFiles: true,
  logger: true,
  console: true,
  diskIo: true,
  tls: true,
};

export interface CheckedOptions {
  /** The founders; on a server that joins, only itself. */
  readonly cluster: Pick<Cluster, 'id' | 'servers'>;
  readonly quorumTimeoutMs: number;
}

/** Throws `SynodError` `config`, in one line that names the option. */
export function checkOptions<Command, Result>(options: ReplicaOptions<Command, Result>): CheckedOptions {
  warnOfUnknownOptions('startReplica', options, knownOptions);
  checkStateMachine(options);
  const demand = demandOn(options);
  const timeoutOption =
    options.quorumTimeoutMs === undefined && 'patienceMs' in options ? 'patienceMs' : 'quorumTimeoutMs';
  const { [timeoutOption]: quorumTimeoutMs = defaultQuorumTimeoutMs } = options;
  const isLongEnough = (ms: unknown): boolean => typeof ms === 'number' && ms >= minQuorumTimeoutMs;
  demand(timeoutOption, isLongEnough, `be at least ${minQuorumTimeoutMs} milliseconds`);
  demand('version', (value) => ['string', 'number'].includes(typeof value), 'be a string or a number');
  demand('learner', (value) => typeof value === 'boolean', 'be true or false');
  return { cluster: options.join === undefined ? founders(options) : joiner(options), quorumTimeoutMs };
}

/** Checks the options that describe the application. Throws `SynodError` `config`. */
export function checkStateMachine<Command, Result>(options: Partial<ReplicaOptions<Command, Result>>): void {
  const { apply, snapshot, restore, snapshotEvery } = options;
  const demand = demandOn(options);
  const isFunction = (value: unknown): boolean => typeof value === 'function';
  const isAtLeast = (least: number) => (value: unknown) => Number.isSafeInteger(value) && (value as number) >= least;
  if (!isFunction(apply)) throw wrong('apply', `must be a function, got ${show(apply)}`);
  demand('snapshot', isFunction, 'be a function');
  demand('restore', isFunction, 'be a function');
  demand('snapshotEvery', isAtLeast(1), 'be a whole number of at least 1');
  demand('after', isAtLeast(0), 'be a whole number of at least 0');
  demand('acceptChangedOutcomes', (value) => typeof value === 'boolean', 'be true or false');
  const isCodec = (codec: unknown): boolean =>
    ['encode', 'decode'].every((name) => isFunction((codec as Record<string, unknown> | null)?.[name]));
  demand('codec', isCodec, 'have the functions encode and decode');
  if (snapshot && !restore) throw wrong('restore', 'is missing: a snapshot replaces the log, so it must be restorable');
  if (snapshotEvery !== undefined && !snapshot) throw wrong('snapshotEvery', 'needs `snapshot` and `restore`');
}

type Place = Pick<ReplicaOptions<never, never>, 'cluster' | 'id' | 'servers' | 'address' | 'join' | 'learner'>;

function founders({ cluster, servers, address, learner }: Place): CheckedOptions['cluster'] {
  if (learner) throw wrong('learner', 'needs `join`: the servers that start a cluster all vote');
  if (address !== undefined && servers === undefined) {
    throw wrong('join', 'is missing: give the address of a running server, or `servers` to start a new cluster');
  }
  return checkCluster({ cluster, servers }, 'options of the replica');
}

function joiner({ cluster, id, servers, address, join }: Place): CheckedOptions['cluster'] {
  if (servers !== undefined) throw wrong('join', 'cannot be combined with `servers`, which starts a new cluster');
  const isAddress = (value: unknown): boolean => typeof value === 'string' && addressPattern.test(value);
  if (!Array.isArray(join) || join.length === 0 || !join.every(isAddress)) {
    throw wrong('join', `must be a list of addresses, for example ['127.0.0.1:7001'], got ${show(join)}`);
  }
  try {
    return checkCluster({ cluster, servers: [{ id, address }] }, 'options of the replica');
  } catch (cause) {
    throw new SynodError('config', (cause as Error).message.replace('servers[0].', ''), { cause });
  }
}

/** Returns a check that passes an option which is not given. */
function demandOn<O>(options: O): (name: keyof O & string, holds: (value: unknown) => boolean, must: string) => void {
  return (name, holds, must) => {
    if (options[name] !== undefined && !holds(options[name]))
      throw wrong(name, `must ${must}, got ${show(options[name])}`);
  };
}

function show(value: unknown): string {
  return typeof value === 'string' ? JSON.stringify(value) : inspect(value, { breakLength: Infinity });
}

function wrong(option: string, what: string): SynodError {
  return new SynodError('config', `${option}: ${what}`);
}
