import {
  ServerInterceptingCall,
  type Metadata,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  type status,
} from '@grpc/grpc-js';
import type { SynodError } from '@synod/kernel';
import { toStatus } from '../errors/wire-errors.js';
import { Unreadable } from './unreadable.js';

/** Sees one call come and go. */
export interface CallWatch {
  /** The caller's metadata are here. Returns why the call is refused. */
  arrived?(metadata: Metadata): SynodError | undefined;
  /** A message is about to be sent. */
  sends?(): void;
  /** The call ends with this status; undefined: it is cancelled, as grpc-js says after every end. */
  ends?(code: status | undefined): void;
}

type Method = Parameters<ServerInterceptor>[0];
type Listener = Parameters<ServerInterceptingCallInterface['start']>[0];

/** Looks at a call that begins; undefined: it needs to see no more of it. */
export type CallWatcher = (method: Method, call: ServerInterceptingCallInterface) => CallWatch | undefined;

/**
 * All that looks at a server's calls, in one interceptor: each of grpc-js's own is one more layer that every message of
 * every stream goes through.
 */
export function watchCalls(watchers: readonly CallWatcher[]): ServerInterceptor {
  return (method, call) => {
    const watches = watchers.map((watcher) => watcher(method, call)).filter((watch) => watch !== undefined);
    return new WatchedCall(call, watches);
  };
}

/** Passes everything on at once. Its parent would let whoever looks change it, or wait: with a closure for each. */
class WatchedCall extends ServerInterceptingCall {
  readonly #call: ServerInterceptingCallInterface;
  readonly #watches: readonly CallWatch[];

  constructor(call: ServerInterceptingCallInterface, watches: readonly CallWatch[]) {
    super(call);
    this.#call = call;
    this.#watches = watches;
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
        else listener.onReceiveMessage(message);
      },
      onReceiveHalfClose: () => listener.onReceiveHalfClose(),
      onCancel: () => {
        this.#ends(undefined);
        listener.onCancel();
      },
    });
  }

  override sendMetadata(metadata: Metadata): void {
    this.#call.sendMetadata(metadata);
  }

  override sendMessage(message: unknown, callback: () => void): void {
    for (const watch of this.#watches) watch.sends?.();
    this.#call.sendMessage(message, callback);
  }

  override sendStatus(sent: Parameters<ServerInterceptingCallInterface['sendStatus']>[0]): void {
    this.#ends(sent.code);
    this.#call.sendStatus(sent);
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
