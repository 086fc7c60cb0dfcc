import { memberOptionNames } from '@synod/cluster/internal/option-names';
import type { OptionNames } from '@synod/kernel';
import { editDistance, nearestName } from '@synod/kernel/internal/edit-distance';
import type { InstanceOptions, Logger, ReplicaOptions } from '@synod/replica';

/** A client's certificates, each as PEM and not as a path. */
export interface ClientCertificates {
  readonly ca: string | Uint8Array;
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
}

/** Connects to Synod's key-value servers, or to etcd. */
export interface RemoteOptions {
  /** The client ports, as `host:port` or URLs. The client uses the first one that responds. */
  readonly endpoints: string | readonly string[];
  /**
   * Connects with TLS, using these certificates. A function is called for every new connection. Default: no TLS.
   * `openKv` also accepts `false` for that.
   */
  readonly tls?: ClientCertificates | (() => ClientCertificates) | undefined;
  /** How long a request may take, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * The user to log in as, together with `password`, on an etcd that requires it. A server without authentication is
   * used without a login. Default: no login.
   */
  readonly user?: string | undefined;
  /** The password of `user`. Give both or neither. */
  readonly password?: string | undefined;
  /** Also connects to the addresses in the cluster's member list, and keeps them up to date. Default false. */
  readonly learnEndpoints?: boolean | undefined;
  /**
   * Gets the client's warnings, such as those about outages, stuck tasks and failed jobs. Default:
   * `process.emitWarning`.
   */
  readonly logger?: Logger | undefined;
}

/** Runs one server of the store in this process. It has the options of `startReplica`, except for the state machine's. */
export interface EmbeddedOptions extends Omit<
  ReplicaOptions<never, never>,
  | 'apply'
  | 'snapshot'
  | 'restore'
  | 'codec'
  | 'version'
  | 'earlierVersions'
  | 'after'
  | 'acceptChangedOutcomes'
  | 'digest'
  | 'patienceMs'
> {
  /** The `host:port` at which this server also speaks etcd's protocol to other programs. Default: no client port. */
  readonly client?: string | undefined;
  /**
   * The `host:port` that the member list names as this server's client address. Default: `client`, with a wildcard host
   * replaced by this server's own.
   */
  readonly advertiseClient?: string | undefined;
  /** Whether clients must show a certificate on the client port. Needs `tls`. Default `required`. */
  readonly clientCertificate?: 'required' | 'optional' | undefined;
  /**
   * Puts, leases and locks through this server are refused if the store would exceed this size. A backlog of jobs gets
   * a little more room, so that workers can run it. Default 512 MiB, or what this server's heap can hold if that is
   * less: 42 MiB in a heap of 128 MiB.
   */
  readonly quotaBytes?: number | undefined;
  /**
   * How many revisions stay readable while this server leads; fewer if the history crowds the quota of any voter. With
   * `Infinity`, this server never compacts by itself. Default 100,000.
   */
  readonly keepRevisions?: number | undefined;
  /** How long a request may take, in milliseconds. Default: `quorumTimeoutMs`, one minute. */
  readonly timeoutMs?: number | undefined;
}

type FixedOption = 'servers' | 'join' | 'learner' | 'replacement';

/** Runs one of several identical instances, which form, heal and scale their cluster themselves. */
export interface KvInstanceOptions
  extends InstanceOptions, Omit<EmbeddedOptions, keyof InstanceOptions | FixedOption> {}

/** The options that place a server in a cluster. Without any of them, the store is a single-node store. */
export const clusterOptionNames = [
  ...(['cluster', 'id', 'listen', 'servers', 'join', 'learner', 'replacement'] as const),
  ...(['address', 'discover', 'voters', 'removeAfterMs', 'found'] as const),
];

/** Runs one durable server without peers. With {@link KvInstanceOptions}, its directory later grows into a cluster. */
export type AloneOptions = Omit<EmbeddedOptions, (typeof clusterOptionNames)[number]> & {
  readonly [Name in (typeof clusterOptionNames)[number]]?: undefined;
};

export const memoryOptionNames = ['quotaBytes', 'keepRevisions', 'timeoutMs', 'logger'] as const;

/** Runs a store without files or ports, which is gone when it is closed. */
export interface MemoryOptions extends Pick<EmbeddedOptions, (typeof memoryOptionNames)[number]> {
  readonly memory: true;
}

/** Lets the processes of one user on one host open the same `dataDirectory`, such as the workers of pm2. */
export interface SharedOptions {
  /** One of the processes runs the store for all. When it closes or dies, another one takes over. */
  readonly shared: true;
}

export const defaults = { quotaBytes: 512 << 20, keepRevisions: 100_000 };

export const remoteOptionNames: OptionNames<RemoteOptions> = {
  endpoints: true,
  tls: true,
  timeoutMs: true,
  learnEndpoints: true,
  user: true,
  password: true,
  logger: true,
};

export const embeddedOptionNames: OptionNames<EmbeddedOptions & InstanceOptions & MemoryOptions & SharedOptions> = {
  ...memberOptionNames,
  shared: true,
  memory: true,
  client: true,
  advertiseClient: true,
  clientCertificate: true,
  quotaBytes: true,
  keepRevisions: true,
  timeoutMs: true,
};

/**
 * The greatest `editDistance` at which an unknown option counts as a typo. A name that differs more is probably a
 * setting of the program itself. `dataDir` is 0.3 from `dataDirectory`.
 */
const typoDistance = 0.3;

/** Names an option that looks like a misspelling of one that is not given; undefined if there is none. */
export function likelyTypo(options: object): string | undefined {
  const known = Object.keys({ ...remoteOptionNames, ...embeddedOptionNames });
  const given = Object.keys(options);
  for (const name of given.filter((it) => !known.includes(it))) {
    const nearest = nearestName(name, known)!;
    if (editDistance(name, nearest) > typoDistance || given.includes(nearest)) continue;
    return `the option ${JSON.stringify(name)} is unknown, and the nearest known option is "${nearest}"`;
  }
  return undefined;
}
