import type { NodeId } from '@synod/kernel';
import type { RunOptions } from '@synod/server/embed';

/** The position of a command in the replicated log. Commands are committed in blocks. */
export interface Position {
  /** The height of the command's block, starting at 1. */
  readonly height: number;
  /** True for the last command of its block. State saved at this point can be resumed with `after: height`. */
  readonly last: boolean;
}

/**
 * Options of {@link startReplica}.
 *
 * @typeParam Command - What `submit` accepts and `apply` receives. It must survive a round trip through JSON.
 * @typeParam Result - What `apply` returns and `submit` resolves to.
 */
export interface ReplicaOptions<Command, Result> extends Pick<
  RunOptions,
  'dataDirectory' | 'listen' | 'allowFaults' | 'logLevel' | 'console' | 'diskIo'
> {
  /** The name of the cluster. Servers with a different cluster name are refused. */
  readonly cluster: string;
  /**
   * All servers of the cluster; pass the same list to each. `address` is the `host:port` that peers connect to, and
   * `admin` the `host:port` that serves `GET /health` and `/metrics`. Addresses may change between starts; ids may not.
   */
  readonly servers: readonly { readonly id: NodeId; readonly address: string; readonly admin?: string }[];
  /** The id of this server in `servers`. */
  readonly id: NodeId;
  /**
   * Applies a committed command to your state. It receives every command in the same order on every server, and
   * receives them all again after a restart (see `after`).
   *
   * It must be deterministic and synchronous: no clock, no random numbers, no promise. On the server where the command
   * was submitted, `submit` resolves to its return value or rejects with what it throws. After a throw, the next
   * command is applied as usual.
   *
   * If a command that first returned throws on replay, or the reverse, the start fails (see `acceptChangedOutcomes`).
   */
  readonly apply: (command: Command, position: Position) => Result;
  /** The height that your saved state already includes. Blocks up to it are not applied again. Default 0. */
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
   * How long `submit` and `sync` wait for a majority, in milliseconds. This includes the wait for a new cluster to
   * form. Default 60,000; minimum 2,000.
   */
  readonly quorumTimeoutMs?: number;
  /** @deprecated Use `quorumTimeoutMs`. */
  readonly patienceMs?: number;
}
