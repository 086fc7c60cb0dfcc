import type { NodeId } from '@synod/kernel';
import type { GivenRunOptions, RunOptions } from '@synod/server/embed';

/**
 * The position of a command in the replicated log. Commands are committed in blocks.
 *
 * A replica always passes `index`, `origin` and `time` too, with the types that {@link FullPosition} gives. Here they
 * are optional and untyped, so that code may read them, and a test may still call `apply` with `{ height, last }`.
 */
// oxlint-disable-next-line typescript/no-explicit-any -- no other type is optional without being undefined
export interface Position extends Partial<Readonly<Record<'index' | 'origin' | 'time', any>>> {
  /** The height of the command's block, starting at 1. */
  readonly height: number;
  /**
   * True for the last command of its block that reaches `apply`. State saved at this point can be resumed with
   * `after: height`. If a block's last command cannot be decoded, this is false for the whole block.
   */
  readonly last: boolean;
}

/** The position that a replica passes to `apply`. */
export interface FullPosition extends Position {
  /**
   * Numbers the commands of the log from 1. The number is unique and increases. A command that repeats the `id` of an
   * earlier one is not applied, and leaves a gap.
   */
  readonly index: number;
  /** The id of the server where the command was submitted. */
  readonly origin: NodeId;
  /**
   * When the leader proposed the block, in Unix milliseconds. It is the same on every server and in every replay, and
   * never decreases. 0 for blocks written by the first release.
   */
  readonly time: number;
}

/** Converts commands to bytes and back. */
export interface Codec<Command> {
  /** Converts a command to bytes. If this throws, `submit` rejects with `invalid_argument`. */
  encode(command: Command): Uint8Array;
  /**
   * Converts the bytes back to a command. If this throws, the command counts as one for which `apply` threw. A
   * `HaltError`, or bytes that only another runtime can deserialize, stop the server instead.
   */
  decode(bytes: Uint8Array): Command;
  /** @internal Neither `decode` nor `apply` changes or keeps the bytes, so they need not be copied out of their block. */
  readonly decodesInPlace?: boolean;
  /** @internal `encode` never touches the bytes again that it has returned, so they need not be copied. */
  readonly encodesAnew?: boolean;
}

/** Options of a call that waits for the cluster. */
export interface CallOptions {
  /** Aborting this signal rejects the call with `cancelled`. A sent command may still be applied. Default: none. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Rejects the call with `deadline` after this many milliseconds. By default the replica's `quorumTimeoutMs` limits
   * the call, except that `takeSnapshot` has no limit.
   */
  readonly timeoutMs?: number | undefined;
}

/** Options of `submit`. */
export interface SubmitOptions extends CallOptions {
  /**
   * Makes a retry safe: of all commands with this id only the first is applied, and the others get a copy of its
   * result, on any server. A server that lacks the result, for example because it cannot be copied, rejects with an
   * error that has `wasApplied: true`. The cluster remembers the last 100,000 ids. At most 256 characters. Default: no
   * id, so a retry may apply the command twice.
   */
  readonly id?: string | undefined;
  /**
   * The oldest version that applies this command correctly, or null for the code that had no `version`. If that version
   * or a later one is active during a rolling deploy, the command is sent ahead of those that wait until this server's
   * `version` is active. It may name a version that has since been dropped from `earlierVersions`. Default: this
   * server's `version`.
   */
  readonly sufficientVersion?: string | number | null | undefined;
}

/**
 * Declares the type of the option `apply`, whose `position` looks different from the two sides. An implementation sees
 * a `FullPosition`, which is the constraint of `Given`. For a caller, `NoInfer` leaves `Given` at its default `any`, so
 * a test may pass just `{ height, last }`.
 *
 * `apply` is declared as a method because TypeScript compares the parameters of methods bivariantly. That makes an
 * `apply` for one type of command assignable to an `apply` for `unknown`.
 */
interface Applying<Command, Result> {
  // oxlint-disable-next-line typescript/no-explicit-any -- only `any` meets the constraint and takes a `Position`
  apply<Given extends FullPosition = any>(command: Command, position: NoInfer<Given>): Result;
}

type Servers = readonly { readonly id: NodeId; readonly address: string; readonly admin?: string }[];

interface Founders {
  /**
   * The servers that start the cluster; pass the same list to each. `address` is the `host:port` that peers connect
   * to, and `admin` the `host:port` that serves `GET /health` and `/metrics`. Addresses may change between starts. The
   * list need not follow later changes of membership. A server that is added later has `address` and `join` instead.
   */
  readonly servers?: Servers | undefined;
}

/**
 * Options of {@link startReplica}. They may be an instance of a class, with getters and methods.
 *
 * @typeParam Command - What `submit` accepts and `apply` receives. It must survive a round trip through JSON, or
 *   through `codec`.
 * @typeParam Result - What `apply` returns and `submit` resolves to.
 */
export interface ReplicaOptions<Command, Result>
  extends
    Founders,
    Pick<
      RunOptions,
      | 'dataDirectory'
      | 'listen'
      | 'allowFaults'
      | 'logLevel'
      | 'logMaxBytes'
      | 'logFiles'
      | 'console'
      | 'logger'
      | 'diskIo'
      | 'tls'
      | 'access'
    > {
  /** The name of the cluster. Servers with a different cluster name are refused. */
  readonly cluster: string;
  /** With `join`: the `host:port` at which peers reach this server. */
  readonly address?: string;
  /**
   * The addresses of one or more servers of a running cluster. This server asks the cluster to add it, catches up
   * without a vote, and then gets one.
   */
  readonly join?: readonly string[];
  /**
   * With `join`: this server gets no vote. It still applies all commands and takes `submit` and `sync`. Default false.
   */
  readonly learner?: boolean;
  /** `host:port` that serves `GET /health` and `/metrics`. Default: this server's `admin` in `servers`, if any. */
  readonly admin?: string;
  /** The id of this server. */
  readonly id: NodeId;
  /**
   * Applies a committed command to your state. It receives the commands in the same order on every server, except those
   * that a restored snapshot covers or that repeat an id. It receives those since the last snapshot again after a
   * restart (see also `after`).
   *
   * The function must be deterministic and synchronous: no clock but `position.time`, no random numbers, no promise. On
   * the server where the command was submitted, `submit` resolves to its return value or rejects with what it throws.
   * After a throw, the next command is applied as usual. For a failure of this server alone, throw a `HaltError`.
   *
   * If a command that first returned throws on replay, the start fails (see `acceptChangedOutcomes`). The reverse is
   * only logged, because `apply` may skip commands that a durable state already includes.
   */
  readonly apply: Applying<Command, Result>['apply'];
  /**
   * Returns the state at the moment of the call, so that the log before it can be deleted. It needs `restore`. Default:
   * no snapshots, so the whole log is kept.
   *
   * `apply` waits until bytes or a synchronous iterable have been read. It continues while an asynchronous iterable is
   * read, so that one must capture the state before its first `await` or `yield`.
   *
   * A snapshot must include no command that `apply` has yet to receive. So declare a saved state with `after`, above all
   * one that is copied from another server. If `apply` skips commands instead, call `sync` before `takeSnapshot`.
   */
  readonly snapshot?: () => Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /**
   * Replaces the whole state with a snapshot: at a start, and when this server is far behind. The bytes are those that
   * `snapshot` returned on any server, but may be split into different chunks. If `restore` throws, the replica ends.
   * If it takes more than a minute, the server warns. `stop` does not wait for it, so write a state on disk in one
   * transaction or by a rename. Default: none. It is required with `snapshot`.
   */
  readonly restore?: (data: AsyncIterable<Uint8Array>) => void | Promise<void>;
  /**
   * Takes a snapshot after this many commands. By default one is taken when the log has grown by the size of the last
   * snapshot, and by at least 4 MiB.
   */
  readonly snapshotEvery?: number;
  /** Encodes commands. Default: JSON. `structuredCodec` keeps bytes, BigInt, Date, Map and Set. */
  readonly codec?: Codec<Command>;
  /**
   * The version of `apply` and of the snapshot format. Commands and snapshots record the version that is to read them.
   * Servers that have no version in common refuse each other, and a server ends if it would have to read data of a
   * version that it lacks. Default: no version.
   */
  readonly version?: string | number;
  /**
   * The functions of the versions whose commands or snapshots may still be stored, oldest first. They work on the
   * current state. `restore` and `codec` default to the current ones.
   *
   * By default there are no earlier versions. While one of them is active, this server runs beside servers of that
   * version. It then takes snapshots only with that version's `snapshot`, which must write what the older servers can
   * restore.
   */
  readonly earlierVersions?: readonly (Pick<ReplicaOptions<Command, unknown>, 'apply' | 'restore' | 'codec'> & {
    readonly version: string | number | undefined;
    readonly snapshot?: ReplicaOptions<Command, unknown>['snapshot'];
  })[];
  /**
   * Returns a checksum of the state, so that servers can compare it. Equal states must give equal values, also after a
   * `restore`. It is called between blocks, about once a second while commands arrive, if the cluster has several
   * members. By default there is none, and servers compare only which commands threw.
   */
  readonly digest?: () => string | number | bigint | Uint8Array;
  /**
   * Chooses what a server does when a majority of the voters contradicts its state. `refuse`: calls, snapshots and
   * backups fail with `diverged`. `warn`: it reports that, and goes on serving. Default `refuse`.
   */
  readonly onDivergence?: 'refuse' | 'warn';
  /**
   * The height that your saved state already includes. Blocks up to it are not applied again. If the cluster's log is
   * found to be shorter, the start or every call fails with `config`. Default 0.
   */
  readonly after?: number;
  /**
   * Allows commands to end differently on replay (return or throw) than they first did, and records the new outcomes.
   * Set it for one start after an intended change to `apply`. Default false.
   */
  readonly acceptChangedOutcomes?: boolean;
  /**
   * Starts with an empty data directory and waits until `synod cluster replace` accepts this process as the replacement
   * of the server `id`. Default false.
   */
  readonly replacement?: boolean;
  /**
   * How long `submit`, `sync` and changes of membership wait for a majority, in milliseconds. This includes the wait
   * for a new cluster to form. Default 60,000; minimum 2,000.
   */
  readonly quorumTimeoutMs?: number;
  /** @deprecated Use `quorumTimeoutMs`. */
  readonly patienceMs?: number;
}

/**
 * The type of the option `discover`. No entry point exports this alias, so `InstanceOptions` must not refer to it.
 * Otherwise the compiler could not emit declarations for a program that spreads the options into an exported value.
 */
export type Discover = InstanceOptions['discover'];

/** Options of identical instances, which form, heal and scale their cluster themselves. They replace `servers` and `join`. */
export interface InstanceOptions {
  /** The `host:port` at which the other instances reach this one. It may change between starts. */
  readonly address: string;
  /**
   * Where the instances are: a DNS name with a port, a list of `host:port` as an array or separated by commas, or a
   * function that returns such an array. A string without a comma is a DNS name. The lookup is repeated while the
   * instance runs. A lookup may fail, and its result may be stale or partial.
   */
  readonly discover: string | readonly string[] | (() => readonly string[] | PromiseLike<readonly string[]>);
  /** The id of this instance. Default: the id in the data directory, and for an empty one a random id. */
  readonly id?: NodeId | undefined;
  /** How many instances vote, and how many it takes to bootstrap the cluster. The others are learners. Default 3. */
  readonly voters?: number | undefined;
  /**
   * An instance that has been unreachable for so many milliseconds is removed. A voter must lose its vote first,
   * normally to a learner. Default 60,000.
   */
  readonly removeAfterMs?: number | undefined;
  /** Whether this instance may bootstrap a new cluster. If false, it only joins an existing one. Default true. */
  readonly found?: boolean | undefined;
}

/** The options of {@link startReplica} for an instance, which is a server that finds its peers with `discover`. */
export interface GivenInstanceOptions<Command, Result>
  extends InstanceOptions, Omit<ExactOptions<Command, Result>, keyof InstanceOptions | FixedOption | 'tls'> {
  readonly tls?: RunOptions['tls'] | false;
}

type FixedOption = 'servers' | 'join' | 'learner' | 'replacement';

/** `ReplicaOptions` with the type that `apply` has at run time, where it always receives a `FullPosition`. */
export interface ExactOptions<Command, Result> extends Omit<ReplicaOptions<Command, Result>, 'apply'> {
  readonly apply: (command: Command, position: FullPosition) => Result;
}

/**
 * The options that {@link startReplica} accepts: {@link ReplicaOptions}, with looser types for the names listed here,
 * which a program may already use for settings of its own.
 */
export type GivenReplicaOptions<Command, Result> = GivenRunOptions<
  ExactOptions<Command, Result>,
  | 'address'
  | 'join'
  | 'learner'
  | 'admin'
  | 'snapshot'
  | 'restore'
  | 'snapshotEvery'
  | 'codec'
  | 'version'
  | 'earlierVersions'
  | 'acceptChangedOutcomes'
  | 'quorumTimeoutMs'
  | 'digest'
  | 'onDivergence'
>;
