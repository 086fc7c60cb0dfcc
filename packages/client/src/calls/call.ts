import type { SynodError } from '@synod/kernel';
import type { ClientCore } from '../client-core.js';
import type { Deadline } from './deadline.js';
import { Operation } from './operation.js';
import type { ChangeOptions } from '../options.js';
import type { OperationContext, Running, CommandRouting } from './traffic.js';

/**
 * Operations that are requested together, and share a deadline and a signal. Thousands may be in flight, so each keeps
 * little for the garbage collector to copy.
 */
export abstract class Call<Command, Outcome> implements OperationContext<Command, Outcome> {
  readonly core: ClientCore;
  readonly traffic: CommandRouting<Command, Outcome>;
  readonly deadline: Deadline;
  readonly retryIndefinite: boolean;
  #missing = 0;
  #abort: (() => void) | undefined;

  /** Throws `SynodError` `invalid_argument`. */
  constructor(core: ClientCore, traffic: CommandRouting<Command, Outcome>, options: ChangeOptions) {
    this.core = core;
    this.traffic = traffic;
    this.deadline = core.deadline(options);
    this.retryIndefinite = options.retryIndefinite ?? false;
  }

  start(commands: readonly Command[]): void {
    const { signal, start } = this.deadline;
    const operations = commands.map((command, number) => this.#operation(command, number));
    this.#missing = commands.length;
    if (this.core.isClosed) return giveUp(operations, 'the client is closed');
    if (signal?.aborted) return giveUp(operations, 'cancelled by the caller');
    if (signal && operations.length > 0) this.#listen(signal, operations);
    for (const operation of operations) operation.start(start);
  }

  settled(number: number, result: Outcome | SynodError): void {
    this.#missing--;
    if (this.#missing === 0 && this.#abort) this.deadline.signal?.removeEventListener('abort', this.#abort);
    this.ended(number, result);
  }

  /** Called once for each command, with its index among the call's commands. */
  protected abstract ended(number: number, result: Outcome | SynodError): void;

  #operation(command: Command, number: number): Running {
    const { core, traffic } = this;
    if (core.readsFromReplicas && traffic.readByQuorum && traffic.isRead(command)) {
      return traffic.readByQuorum(this, command, number);
    }
    return new Operation(this, command, number);
  }

  #listen(signal: AbortSignal, operations: readonly Running[]): void {
    this.#abort = () => giveUp(operations, 'cancelled by the caller');
    signal.addEventListener('abort', this.#abort);
  }
}

function giveUp(operations: readonly Running[], why: string): void {
  for (const operation of operations) operation.giveUp(why);
}
