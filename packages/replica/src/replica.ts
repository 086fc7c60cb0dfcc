import { SynodError, type NodeId } from '@synod/kernel';
import type { Door, RunningServer } from '@synod/server/embed';
import type { Follower } from './follower.js';
import type { Log } from './outcome-records.js';

export interface ReplicaParts<Command, Result> {
  readonly server: RunningServer;
  readonly door: Door<Log>;
  readonly follower: Follower<Command, Result>;
  /** What to do while too few of the others know this server, and what is known of why. */
  readonly advice: () => string;
}

/** One server of a replicated state machine, in this process. */
export class Replica<Command, Result> {
  readonly #parts: ReplicaParts<Command, Result>;

  constructor(parts: ReplicaParts<Command, Result>) {
    this.#parts = parts;
  }

  get id(): NodeId {
    return this.#parts.server.id;
  }

  /** Resolves when it serves no more: with what made it fail, or with undefined when it was stopped. */
  get ended(): Promise<Error | undefined> {
    return this.#parts.server.ended;
  }

  /**
   * Has a command committed, and resolves to what `apply` returned for it here: it stands on the disks of a majority by then,
   * and other servers apply it in the same place. Rejects with `SynodError`: `definite: true`, it was not committed and will not be;
   * `false`, it may have been, or may be yet. `invalid_argument`: it has no form in JSON, or a longer one than 1 MiB.
   */
  async submit(command: Command): Promise<Result> {
    const value = toJson(command);
    const { door, follower } = this.#parts;
    const { height, sequence } = await door.ask({ type: 'append', value }, 'appended').catch(this.#advise);
    follower.mustReach(height - 1);
    return follower.resultOf(sequence);
  }

  /**
   * Resolves when the state here holds every command that had been answered before, on any server: what is read then is
   * current. It is a round of Paxos, which all that ask at that time share. Rejects with `SynodError`.
   */
  async sync(): Promise<void> {
    const { door, follower } = this.#parts;
    const { height } = await door.ask({ type: 'sync' }, 'synced').catch(this.#advise);
    follower.mustReach(height);
  }

  /** Finishes what is under way within a few seconds, closes the links and the store. */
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
  throw new SynodError('invalid_argument', `a command is what JSON can hold, not ${typeof command}${why}`, { cause });
}
