import { SynodError } from '@synod/kernel';
import { every, type KvClock } from '../../common/clock.js';
import type { Stream, Transport } from './transport.js';

/** A stream that nobody needs is cancelled within this time. */
const unneededMs = 10_000;

/** The transport and the clock that the streams of one connection share. */
export interface StreamContext {
  readonly transport: Transport;
  readonly clock: KvClock;
}

/** One gRPC stream of a client, from the wait for its connection to its end. It is never opened again. */
export abstract class ClientStream {
  protected readonly clock: KvClock;
  #state: 'connecting' | 'open' | 'half-closed' | 'ended' = 'connecting';
  #stream: Stream | undefined;
  #stopChecks = (): void => {};

  constructor({ transport, clock }: StreamContext, path: string) {
    this.clock = clock;
    transport.open(path, { received: this.#received, ended: this.#ended }).then(this.#opened, this.#ended);
  }

  get isConnecting(): boolean {
    return this.#state === 'connecting';
  }

  get isWritable(): boolean {
    return this.#state === 'open';
  }

  /** Whether the stream is still in use. A periodic check cancels an opened stream that is not. */
  protected abstract get isNeeded(): boolean;
  protected abstract opened(): void;
  /** Handles a message from the server. If this throws, the stream ends with an error. */
  protected abstract received(message: Buffer): void;
  /**
   * Handles the end of the stream, except after `cancel`. If `error.definite` is true, the server has run none of the
   * unanswered requests.
   */
  protected abstract ended(error: SynodError): void;

  protected write(message: Buffer): void {
    this.#stream!.write(message);
  }

  /** Tells the server that no request follows. It then ends the stream, which costs it less than a reset. */
  protected halfClose(): void {
    if (this.#state !== 'open') return;
    this.#state = 'half-closed';
    this.#stream!.end();
  }

  protected cancel(): void {
    this.#state = 'ended';
    this.#stopChecks();
    this.#stream?.cancel();
  }

  readonly #opened = (stream: Stream): void => {
    if (this.#state === 'ended') return stream.cancel();
    this.#state = 'open';
    this.#stream = stream;
    const cancelIfUnneeded = (): void => {
      if (!this.isNeeded) this.cancel();
    };
    this.#stopChecks = every(this.clock, unneededMs, cancelIfUnneeded, { background: true });
    this.opened();
  };

  readonly #received = (message: Buffer): void => {
    if (this.#state === 'ended') return;
    try {
      this.received(message);
    } catch (cause) {
      this.#ended(new SynodError('unavailable', 'the response cannot be decoded', { definite: false, cause }));
    }
  };

  readonly #ended = (error: SynodError | undefined): void => {
    if (this.#state === 'ended') return;
    this.cancel();
    this.ended(error ?? streamEnded);
  };
}

/**
 * The error for a stream that the server has ended with OK. Most streams end that way with nobody waiting, so they
 * share one object.
 */
const streamEnded = new SynodError('unavailable', 'the server has ended the stream');
