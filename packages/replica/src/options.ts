import type { NodeId } from '@synod/kernel';
import type { RunOptions } from '@synod/server/embed';

/** Where a command stands. */
export interface Position {
  /** Of its block: 1, 2, 3 … */
  readonly height: number;
  /** No command of that block follows. A state saved then is one to go on from, with `after: height`. */
  readonly last: boolean;
}

export interface ReplicaOptions<Command, Result> extends Pick<
  RunOptions,
  'dataDirectory' | 'listen' | 'allowFaults' | 'logLevel' | 'console' | 'diskIo'
> {
  /** Names the cluster: servers of another one are refused. */
  readonly cluster: string;
  /**
   * All servers, the same on each of them; `address`: host:port for its peers, `admin`: for `GET /health` and `/metrics`.
   * Addresses may change from one start to the next, names may not.
   */
  readonly servers: readonly { readonly id: NodeId; readonly address: string; readonly admin?: string }[];
  /** Which of them this one is. */
  readonly id: NodeId;
  /**
   * Changes the state, and returns what `submit` resolves to on the server where the command was submitted. Gets every
   * command that was ever committed, in the same order on every server: after a restart all of them again. So it must come
   * to the same state from the same commands: no clock, no random number, nothing asynchronous (a promise is refused). What
   * it throws is what came of the command, on every server: `submit` rejects with it, and the next one follows. A
   * command that throws on replay although it first returned, or the reverse, fails the start.
   */
  readonly apply: (command: Command, position: Position) => Result;
  /** The state holds the commands of the blocks up to this height already: they are not applied again. Default 0. */
  readonly after?: number;
  /**
   * Lets commands end differently on replay (return or throw) than they first did, and records the new outcomes. For the
   * one start after an intended change of `apply`. Default false.
   */
  readonly acceptChangedOutcomes?: boolean;
  /** Waits, with an empty data directory, to be accepted in the place of the server `id`. Default false. */
  readonly replacement?: boolean;
  /**
   * For how long `submit` and `sync` wait for a majority, the first one of a new cluster included. Default 60,000, at least
   * 2,000.
   */
  readonly patienceMs?: number;
}
