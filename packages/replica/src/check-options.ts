import { inspect } from 'node:util';
import type { Cluster } from '@synod/cluster';
import { checkCluster } from '@synod/cluster/check';
import { checkServer } from '@synod/cluster/internal/check-server';
import { parseEndpoint } from '@synod/cluster/internal/endpoint';
import { memberOptionNames } from '@synod/cluster/internal/option-names';
import { readOptions, SynodError, booleanOptions, wrongOptionCheck, type OptionNames } from '@synod/kernel';
import type { MultiOptions } from '@synod/paxos/multi';
import type { RunOptions } from '@synod/server/embed';
import { runOptionNames } from '@synod/server/internal/run-option-names';
import type { Discover, ExactOptions, GivenReplicaOptions, InstanceOptions } from './options.js';
import { isAddress } from './server/discover.js';

type OfInstance = Partial<Omit<InstanceOptions, 'id' | 'address'>>;
type Options = ExactOptions<never, unknown> & OfInstance;

const defaultQuorumTimeoutMs = 60_000;
/** The smallest allowed `quorumTimeoutMs`. An election may take this long, and calls should outlast one. */
const minQuorumTimeoutMs = 2_000;
const warnOfUnknownOptions = wrongOptionCheck(process, booleanOptions('replacement', 'allowFaults'));
/** The names of all options of `startReplica`. The options from `RunOptions` are passed on to the server. */
export const replicaOptionNames: OptionNames<Options & RunOptions> = {
  ...runOptionNames,
  ...memberOptionNames,
  apply: true,
  snapshot: true,
  restore: true,
  codec: true,
  version: true,
  earlierVersions: true,
  after: true,
  acceptChangedOutcomes: true,
  digest: true,
  patienceMs: true,
};

/** Returns what is wrong with the value of an option that is given, if anything. */
type Rule = (value: unknown, options: Partial<Options>) => string | undefined;

const isFunction = (value: unknown): boolean => typeof value === 'function';
const aFunction = must('be a function', isFunction);
const aBoolean = must('be true or false', (value) => typeof value === 'boolean');
const aTimeout = must(
  `be at least ${minQuorumTimeoutMs} milliseconds`,
  (ms) => typeof ms === 'number' && ms >= minQuorumTimeoutMs,
);

const needsDiscover: Rule = (_, { discover }) => (discover === undefined ? 'needs `discover`' : undefined);

/**
 * The validation rules for options that were added after the first release, and that `usableOptions` may drop. The
 * rules run in this order, so each rule must come after the rules of the options that it depends on.
 */
const laterOptions = {
  restore: aFunction,
  snapshot: (value, { restore }) =>
    aFunction(value) ?? (restore ? undefined : 'needs `restore`, because a snapshot replaces the log'),
  snapshotEvery: (value, { snapshot }) => aCount(1)(value) ?? (snapshot ? undefined : 'needs `snapshot` and `restore`'),
  codec: must('have the functions encode and decode', (codec) =>
    ['encode', 'decode'].every((name) => isFunction((codec as Record<string, unknown> | null)?.[name])),
  ),
  version: must('be a string or a number', (value) => ['string', 'number'].includes(typeof value)),
  earlierVersions: must(
    'be a list of { version, apply }',
    (list) => Array.isArray(list) && list.every((item: Partial<Options> | null) => isFunction(item?.apply)),
  ),
  acceptChangedOutcomes: aBoolean,
  digest: aFunction,
  onDivergence: must('be refuse or warn', (value) => value === 'refuse' || value === 'warn'),
  quorumTimeoutMs: aTimeout,
  // A bad `join` or `learner` is ignored only beside `servers`, where it may be a setting of the program itself.
  // Without `servers` it is certainly meant for the replica, and `checkOptions` throws for it.
  join: (value, { servers }) => (servers && !isAddressList(value) ? notAddressList(value) : undefined),
  learner: (value, { servers }) =>
    servers && value !== false ? 'needs `join`, because the servers that start a cluster all vote' : undefined,
  discover: (_, { servers, join }) => ((servers ?? join) ? 'cannot be combined with `servers` or `join`' : undefined),
  voters: needsDiscover,
  removeAfterMs: needsDiscover,
  found: needsDiscover,
} satisfies Partial<Record<keyof Options, Rule>>;

export interface CheckedOptions {
  /** The cluster's name and initial members. With the option `join` or `discover`, `servers` lists only this server. */
  readonly cluster: Pick<Cluster, 'id' | 'servers'>;
  readonly quorumTimeoutMs: number;
  readonly instance?: NonNullable<MultiOptions['instance']> & { readonly discover: Discover };
}

/**
 * Copies the options into a plain object. An option that was added after the first release is dropped with a warning if
 * it breaks its rule in `laterOptions`, because an older program may use the same name for a setting of its own.
 */
export function usableOptions<Command, Result>(
  given: GivenReplicaOptions<Command, Result>,
): ExactOptions<Command, Result> & OfInstance {
  warnOfUnknownOptions('startReplica', given, replicaOptionNames);
  const options = readOptions(
    given,
    replicaOptionNames,
    'apply',
    'snapshot',
    'restore',
    'digest',
    'tls',
    'discover',
  ) as Record<string, unknown>;
  for (const [name, rule] of Object.entries<Rule>(laterOptions)) {
    const problem = options[name] === undefined ? undefined : rule(options[name], options);
    if (problem === undefined) continue;
    process.emitWarning(`${name} is ignored: it ${problem}`, { code: 'SYNOD_IGNORED_OPTION' });
    delete options[name];
  }
  return options as unknown as ExactOptions<Command, Result>;
}

/** Validates the options of `startReplica`. Throws `SynodError` `config` with a message that names the wrong option. */
export function checkOptions<Command>(options: ExactOptions<Command, unknown> & OfInstance): CheckedOptions {
  checkStateMachine(options);
  if (options.quorumTimeoutMs === undefined) demand(options, 'patienceMs', aTimeout);
  const quorumTimeoutMs = options.quorumTimeoutMs ?? options.patienceMs ?? defaultQuorumTimeoutMs;
  if (options.discover !== undefined)
    return { instance: instanceOf(options), cluster: alone(options), quorumTimeoutMs };
  const isDiscoverMissing = 'discover' in options && (options.servers ?? options.join) === undefined;
  if (isDiscoverMissing && (options.address !== undefined || !('servers' in options))) {
    const forms = 'a DNS name with a port, or a list such as host1:7001,host2:7001';
    throw wrong('discover', `is undefined: give ${forms}. A cluster of fixed members has \`servers\` instead`);
  }
  return { cluster: options.join === undefined ? founders(options) : joiner(options), quorumTimeoutMs };
}

/** Checks the options that describe the application. Throws `SynodError` `config`. */
export function checkStateMachine<Command>(options: Partial<ExactOptions<Command, unknown>>): void {
  const { apply, snapshot, restore } = options;
  if (!isFunction(apply)) throw wrong('apply', `must be a function, got ${show(apply)}`);
  if (isFunction(snapshot) && restore === undefined) {
    throw wrong('restore', 'is missing: a snapshot replaces the log, so it must be restorable');
  }
  demand(options, 'after', aCount(0));
  for (const name of ['restore', 'snapshot', 'snapshotEvery', 'codec'] as const) {
    demand(options, name, laterOptions[name]);
  }
}

type Place = Pick<Options, 'cluster' | 'id' | 'servers' | 'address' | 'join' | 'learner'>;

function founders({ cluster, servers, address, learner }: Place): CheckedOptions['cluster'] {
  if (learner) throw wrong('learner', 'needs `join`: the servers that start a cluster all vote');
  if (address !== undefined && servers === undefined) {
    throw wrong('join', 'is missing: give the address of a running server, or `servers` to start a new cluster');
  }
  return checkCluster({ cluster, servers }, 'options of the replica');
}

function joiner({ cluster, id, servers, address, join, learner }: Place): CheckedOptions['cluster'] {
  if (servers !== undefined) throw wrong('join', 'cannot be combined with `servers`, which starts a new cluster');
  if (!isAddressList(join)) throw wrong('join', notAddressList(join));
  demand({ learner }, 'learner', aBoolean);
  return alone({ cluster, id, address });
}

function instanceOf(
  options: OfInstance & Pick<Options, 'address' | 'learner' | 'replacement' | 'tls'>,
): CheckedOptions['instance'] {
  const { address, voters = 3, removeAfterMs = 60_000, found = true } = options;
  const discover = normaliseDiscover(options.discover, Boolean(options.tls));
  const isLong = (ms: unknown): boolean => typeof ms === 'number' && ms >= 1_000;
  demand(options, 'voters', aCount(1));
  demand(options, 'removeAfterMs', must('be at least 1000 milliseconds', isLong));
  demand(options, 'found', aBoolean);
  for (const name of ['learner', 'replacement'] as const) {
    if (options[name]) throw wrong(name, 'cannot be combined with `discover`, with which the leader assigns the roles');
  }
  if (!isAddress(address) || /^(0\.0\.0\.0|\[::\]|undefined):/.test(address)) {
    throw wrong('address', `must be the host:port at which the other instances reach this one, got ${show(address)}`);
  }
  return { discover, voters, removeAfterMs, found };
}

/**
 * Parses the option `discover`, which accepts the same address forms as a client's `endpoints`. A list with commas
 * becomes an array, so a string in the result is a single `host:port`, whose host will be looked up as a DNS name.
 */
function normaliseDiscover(discover: unknown, hasTls: boolean): Discover {
  // An array that needs no change is not copied, because the program may keep it up to date.
  if (isFunction(discover) || isAddressList(discover)) return discover as Discover;
  const addressOf = (entry: unknown): string => {
    const { scheme, address } = parseEndpoint(entry) ?? {};
    if (!isAddress(address)) {
      throw wrong('discover', `${show(entry)} in ${show(discover)} is not host:port, for example 10.0.0.1:7001`);
    }
    if (scheme === 'https' && !hasTls) throw wrong('discover', `${show(entry)} needs the option tls`);
    return address;
  };
  const isDnsName = isAddress(parseEndpoint(discover)?.address);
  if (isDnsName) return addressOf(discover);
  const entries = typeof discover === 'string' && discover.includes(',') ? discover.split(',') : discover;
  if (!Array.isArray(entries) || entries.length === 0) {
    const forms = 'a DNS name with a port, a list such as host1:7001,host2:7001, or a function';
    throw wrong('discover', `must be ${forms}, got ${show(discover)}`);
  }
  return [...new Set(entries.map(addressOf))];
}

function alone({ cluster, id, address }: Place): CheckedOptions['cluster'] {
  return checkServer({ cluster, id, address }, 'options of the replica', 'config');
}

function isAddressList(value: unknown): boolean {
  return Array.isArray(value) && value.length > 0 && value.every(isAddress);
}

function notAddressList(value: unknown): string {
  return `must be a list of addresses, for example ['127.0.0.1:7001'], got ${show(value)}`;
}

function must(what: string, holds: (value: unknown) => boolean): (value: unknown) => string | undefined {
  return (value) => (holds(value) ? undefined : `must ${what}, got ${show(value)}`);
}

function aCount(least: number): (value: unknown) => string | undefined {
  return must(`be a whole number of at least ${least}`, (n) => Number.isSafeInteger(n) && (n as number) >= least);
}

/** Throws `SynodError` `config` if the option is given and breaks the rule. */
function demand<Command>(
  options: Partial<ExactOptions<Command, unknown>> & OfInstance,
  name: keyof Options,
  rule: Rule,
): void {
  const problem = options[name] === undefined ? undefined : rule(options[name], options as Partial<Options>);
  if (problem !== undefined) throw wrong(name, problem);
}

function show(value: unknown): string {
  return typeof value === 'string' ? JSON.stringify(value) : inspect(value, { depth: 0, breakLength: Infinity });
}

function wrong(option: string, what: string): SynodError {
  return new SynodError('config', `${option}: ${what}`);
}
