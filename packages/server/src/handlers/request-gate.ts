import { invariant, SynodError, type NodeLoop } from '@synod/kernel';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import { realTime } from '@synod/kernel/internal/real-time';
import type { ReportChange } from '@synod/rpc/server';
import type { Instruments } from '../observation/instruments.js';
import { Listeners } from '../observation/listeners.js';
import type { Refusal, ServedProtocol } from '../served-protocol.js';

/** The rates in the status report decay even when nothing happens, so its watchers are notified at least this often. */
const agingMs = 1_000;

/** How often `drained` checks for requests in flight. */
const drainStepMs = 10;

type Answer<P extends ServedProtocol> = P['result'] | Refusal;

/**
 * The entry point for requests to the machine. It is open from the end of the server's startup until it begins to stop
 * or fails, and refuses requests at other times. An application extends it to build the backend of its services.
 */
export class RequestGate<P extends ServedProtocol> {
  /** The listeners for changes of the status report. */
  readonly changes = new Listeners<ReportChange>();
  protected readonly instruments: Instruments;
  #loop: NodeLoop<P> | undefined;
  /** The error for new requests while the gate is closed. */
  #closed: SynodError | undefined;

  constructor(instruments: Instruments) {
    this.instruments = instruments;
    this.#closed = nothingDone('not_ready', `${instruments.server} is starting`);
  }

  open(loop: NodeLoop<P>): void {
    this.#loop = loop;
    this.#closed = undefined;
  }

  /** Refuses all further requests. `cause` is the failure that ends the server, if any. */
  close(cause?: Error): void {
    const why = cause ? `has ended (${cause.message})` : 'is stopping';
    this.#closed = nothingDone('unavailable', `${this.instruments.server} ${why}`, { cause });
  }

  /** The error that a request would get now; undefined while the gate is open. */
  get refusal(): SynodError | undefined {
    return this.#closed;
  }

  /**
   * The number of requests in flight. An application that does work outside the machine overrides it to add its own.
   */
  get underWay(): number {
    return this.#loop?.inFlight ?? 0;
  }

  /** Waits until no request is in flight, for at most `timeoutMs`. */
  async drained(timeoutMs: number): Promise<void> {
    const end = realTime.now() + timeoutMs;
    while (this.underWay > 0 && realTime.now() < end) await realTime.sleep(drainStepMs);
  }

  /** Fails all requests in flight after the loop has ended. Their outcome is unknown. */
  abandon(cause?: Error): void {
    const why = cause ? ` (${cause.message})` : '';
    const message = `${this.instruments.server} stopped before it answered${why}; the outcome is unknown`;
    const error = new SynodError('unavailable', message, { definite: false, cause });
    const refusal: Refusal = { type: 'error', error };
    this.#loop?.abandon(refusal); // every callback passed to `invoke` accepts a refusal
  }

  /**
   * Sends a command to the machine. `done` is called once, never synchronously: with the answer when that is durable,
   * or with an error if the gate is closed or the server ends first.
   */
  invoke(command: P['command'], done: (result: Answer<P>) => void): void {
    if (this.#closed) return void realTime.setImmediate(done, { type: 'error', error: this.#closed });
    this.invokeWithin(command, done);
  }

  /**
   * Sends a command as part of a larger request that the gate has already admitted, so it also works while the server
   * drains. Throws `SynodError` `unavailable` once the loop is stopping or has ended.
   */
  protected invokeWithin(command: P['command'], done: (result: Answer<P>) => void): void {
    this.#loop!.invoke(command, done); // the gate has been open, so there is a loop
  }

  /** Sends a command and expects a result of one type. Rejects if the machine answers with an error. */
  ask<T extends P['result']['type']>(
    command: P['command'],
    type: T,
  ): Promise<Extract<Answer<P>, { readonly type: T }>> {
    return new Promise((resolve, reject) => {
      this.invoke(command, (result) => {
        if (isOf(result, type)) return resolve(result);
        invariant(isRefusal(result), `${type} is answered as asked, not with ${result.type}`);
        reject(result.error);
      });
    });
  }

  onChange(listener: (change: ReportChange) => void): () => void {
    const remove = this.changes.add(listener);
    const aging = realTime.setInterval(() => listener('figures'), agingMs);
    return () => {
      realTime.clearInterval(aging);
      remove();
    };
  }
}

function isOf<R extends { readonly type: string }, T extends string>(
  result: R,
  type: T,
): result is Extract<R, { readonly type: T }> {
  return result.type === type;
}

function isRefusal(result: { readonly type: string }): result is Refusal {
  return result.type === 'error';
}
