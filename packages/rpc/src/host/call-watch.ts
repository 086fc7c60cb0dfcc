import {
  ServerInterceptingCall,
  type Metadata,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  status,
} from '@grpc/grpc-js';
import type { SynodError } from '@synod/kernel';
import { toStatus } from '../errors/wire-errors.js';
import { FaultBarrier } from './fault-barrier.js';
import { Unreadable } from './unreadable.js';

/** Observes one call from its start to its end. */
export interface CallWatch {
  /** The caller's metadata has arrived. Return an error to refuse the call. */
  arrived?(metadata: Metadata): SynodError | undefined;
  /** A message is about to be sent. */
  sends?(): void;
  /** The call ends with this status. Undefined means cancelled, which grpc-js also reports after every other end. */
  ends?(code: status | undefined): void;
}

type Method = Parameters<ServerInterceptor>[0];
type Listener = Parameters<ServerInterceptingCallInterface['start']>[0];

/** Called when a call begins. Returns undefined if it does not need to observe the call. */
export type CallWatcher = (method: Method, call: ServerInterceptingCallInterface) => CallWatch | undefined;

/**
 * Combines all watchers into one interceptor, because each interceptor adds a layer that every message passes through.
 */
export function watchCalls(watchers: readonly CallWatcher[], barrier = new FaultBarrier()): ServerInterceptor {
  return (method, call) => {
    const watches = watchers.map((watcher) => watcher(method, call)).filter((watch) => watch !== undefined);
    return new WatchedCall(call, watches, barrier);
  };
}

/**
 * A call that reports to its watches and otherwise forwards everything directly. It bypasses the base class, which
 * allocates a closure per event so that interceptors can alter or delay the event. It also catches errors, because
 * grpc-js and the services call these methods from promises and ticks, where a throw would end the process.
 */
class WatchedCall extends ServerInterceptingCall {
  readonly #call: ServerInterceptingCallInterface;
  readonly #watches: readonly CallWatch[];
  readonly #barrier: FaultBarrier;
  #isOver = false;

  constructor(call: ServerInterceptingCallInterface, watches: readonly CallWatch[], barrier: FaultBarrier) {
    super(call);
    this.#call = call;
    this.#watches = watches;
    this.#barrier = barrier;
  }

  override start(listener: Listener): void {
    this.#call.start({
      onReceiveMetadata: (metadata) => {
        const problem = this.#problemWith(metadata);
        if (problem) this.sendStatus(toStatus(problem));
        else listener.onReceiveMetadata(metadata);
      },
      onReceiveMessage: (message) => {
        if (message instanceof Unreadable) this.sendStatus(toStatus(message.error));
        else this.#attempt(() => listener.onReceiveMessage(message));
      },
      onReceiveHalfClose: () => {
        // grpc-js would start the handler of a call whose deadline has passed, and never tell it that the call is over.
        if (!this.#isOver) this.#attempt(() => listener.onReceiveHalfClose());
      },
      onCancel: () => {
        this.#isOver = true;
        this.#attempt(() => this.#ends(undefined));
        this.#attempt(() => listener.onCancel());
      },
    });
  }

  override sendMetadata(metadata: Metadata): void {
    this.#attempt(() => this.#call.sendMetadata(metadata));
  }

  override sendMessage(message: unknown, callback: () => void): void {
    for (const watch of this.#watches) watch.sends?.();
    this.#attempt(() => this.#call.sendMessage(message, () => this.#attempt(callback)));
  }

  override sendStatus(sent: Parameters<ServerInterceptingCallInterface['sendStatus']>[0]): void {
    this.#attempt(() => {
      if (sent.code === status.INTERNAL) this.#barrier.logCall(this.#call, sent.details);
      this.#ends(sent.code);
      this.#call.sendStatus(sent.code === status.OK ? sent : { ...sent, details: wellFormed(sent.details) });
    });
  }

  #attempt(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#barrier.failCall(this.#call, error);
    }
  }

  #problemWith(metadata: Metadata): SynodError | undefined {
    for (const watch of this.#watches) {
      const problem = watch.arrived?.(metadata);
      if (problem) return problem;
    }
    return undefined;
  }

  #ends(code: status | undefined): void {
    for (const watch of this.#watches) watch.ends?.(code);
  }
}

/**
 * Replaces lone surrogates, on which grpc-js throws. An error message can contain one if it quotes a shortened text.
 */
function wellFormed(text: string): string {
  return Buffer.from(String(text)).toString();
}
