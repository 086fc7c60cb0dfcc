import { SynodError, type NodeId } from '@synod/kernel';
import type { RequestGate, RunningServer } from '@synod/server/embed';
import type { Applier } from './applier.js';
import type { Log } from './outcome-records.js';

export interface ReplicaParts<Command, Result> {
  readonly server: RunningServer;
  readonly door: RequestGate<Log>;
  readonly applier: Applier<Command, Result>;
  /** What to do while too few of the others know this server, and what is known of why. */
  readonly advice: () => string;
}

/**
 * One server of a replicated state machine, running in this process. {@link startReplica} creates it.
 *
 * @example Write through the log, then read up-to-date state.
 * ```ts
 * import type { Replica } from '@synod/replica';
 *
 * // `counter` is the state that `apply` changes.
 * async function addAndRead(replica: Replica<number, number>, counter: { value: number }): Promise<number> {
 *   await replica.submit(5);
 *   await replica.sync(); // includes what other servers have acknowledged meanwhile
 *   return counter.value;
 * }
 * ```
 */
export class Replica<Command, Result> {
  readonly #parts: ReplicaParts<Command, Result>;

  constructor(parts: ReplicaParts<Command, Result>) {
    this.#parts = parts;
  }

  /** The id of this server. */
  get id(): NodeId {
    return this.#parts.server.id;
  }

  /** Resolves when the replica stops serving: to the error that ended it, or to undefined after `stop`. */
  get ended(): Promise<Error | undefined> {
    return this.#parts.server.ended;
  }

  /**
   * Commits a command and applies it. When this resolves, the command is durable on a majority, and every server
   * applies it at the same position. Concurrent commands share a round of Paxos.
   *
   * @param command - Any value that JSON can represent, up to 1 MiB as JSON.
   * @returns What `apply` returned for the command on this server.
   * @throws {@link SynodError} with `definite: true` if the command was not committed and never will be, or `definite:
   *   false` if it may have been or may still be. The code is `invalid_argument` if the command is not JSON or is too
   *   large.
   * @throws Whatever `apply` threw for the command, which is committed in that case.
   */
  async submit(command: Command): Promise<Result> {
    const value = toJson(command);
    const { door, applier } = this.#parts;
    const { height, sequence } = await door.ask({ type: 'append', value }, 'appended').catch(this.#advise);
    applier.mustReach(height - 1);
    return applier.resultOf(sequence);
  }

  /**
   * Waits until the local state includes every command that any server acknowledged before this call, so that a read
   * that follows is linearizable. It costs one round of Paxos, which concurrent calls share.
   *
   * @throws {@link SynodError} if no majority answers in time, or if the replica has stopped.
   */
  async sync(): Promise<void> {
    const { door, applier } = this.#parts;
    const { height } = await door.ask({ type: 'sync' }, 'synced').catch(this.#advise);
    applier.mustReach(height);
  }

  /** Gives requests in flight a few seconds to finish, then closes the connections and the store. */
  stop(): Promise<void> {
    return this.#parts.server.stop();
  }

  /** Throws what the log refused with; where only the operator can help, it says how. */
  readonly #advise = (error: unknown): never => {
    if (!(error instanceof SynodError) || error.code !== 'not_ready') throw error;
    throw new SynodError('not_ready', `${error.message}: ${this.#parts.advice()}`, { cause: error });
  };
}

function toJson(command: unknown): string {
  let text: string | undefined;
  let cause: unknown;
  try {
    text = JSON.stringify(command); // of undefined, of a function or a symbol there is none
  } catch (error) {
    cause = error;
  }
  if (text !== undefined) return text;
  const why = cause instanceof Error ? `: ${cause.message}` : '';
  throw new SynodError('invalid_argument', `a command must be JSON-serializable, got ${typeof command}${why}`, {
    cause,
  });
}
