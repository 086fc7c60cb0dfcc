import { SynodError } from '@synod/kernel';
import type { SharedDirectory } from '@synod/server/internal/shared-directory';
import {
  connectMs,
  type Stream,
  type StreamListener,
  type Transport,
  type UnaryOptions,
} from '../client/remote/transport.js';
import { after, realClock } from '../common/clock.js';
import type { Method, Request, Response } from '../protocol/protocol.js';
import { FrameTransport } from './frames/frame-transport.js';

/** A connection to one of the owner's two sockets. */
type Route = Omit<Transport, 'clientUrls'>;

/**
 * Reaches the owner of a shared store through frames, or through gRPC if the owner is of a release up to 0.9.0. The choice
 * is made before a call is sent, so no request goes to both sockets.
 */
export class SocketTransport implements Transport {
  readonly #directory: SharedDirectory;
  readonly #openGrpc: () => Promise<Transport>;
  /** The latest connection, which may still be waiting for the owner's greeting. */
  #route: Route | undefined;
  /** Resolves to the connection that takes calls. Undefined before the first call. */
  #chosen: Promise<Route> | undefined;
  #isChoosing = false;
  #isIdle = false;
  #isClosed = false;

  constructor(directory: SharedDirectory, openGrpc: () => Promise<Transport>) {
    this.#directory = directory;
    this.#openGrpc = openGrpc;
  }

  async unary<M extends Method>(method: M, request: Request<M>, options: UnaryOptions): Promise<Response<M>> {
    const deadline = realClock.now() + options.timeoutMs;
    const route = await this.#connected(Math.min(connectMs, options.timeoutMs));
    if (options.signal?.aborted) throw new SynodError('cancelled', 'cancelled');
    return route.unary(method, request, { ...options, timeoutMs: Math.max(1, deadline - realClock.now()) });
  }

  async open(path: string, listener: StreamListener): Promise<Stream> {
    const route = await this.#connected(connectMs);
    return route.open(path, listener);
  }

  /** The client of a shared store has no other endpoint to learn. */
  async clientUrls(): Promise<string[]> {
    return [];
  }

  setIdle(isIdle: boolean): void {
    this.#isIdle = isIdle;
    this.#route?.setIdle?.(isIdle);
  }

  close(): void {
    this.#isClosed = true;
    this.#route?.close();
  }

  /** Waits at most `ms` for the connection, which goes on connecting afterwards. */
  #connected(ms: number): Promise<Route> {
    // A failure to connect also leaves an ended connection behind. gRPC connects again by itself.
    const hasEnded = !this.#isChoosing && this.#route instanceof FrameTransport && this.#route.hasEnded;
    if (!this.#chosen || hasEnded) this.#chosen = this.#choose();
    const chosen = this.#chosen;
    return new Promise((resolve, reject) => {
      const cancelTimer = after(realClock, ms, () =>
        reject(this.#unavailable('did not accept the connection in time')),
      );
      chosen.then(resolve, reject).then(cancelTimer, cancelTimer);
    });
  }

  async #choose(): Promise<Route> {
    this.#isChoosing = true;
    try {
      const frames = await this.#tryFrames();
      if (frames) return frames;
      // Without this check, every change of owner would load gRPC.
      if (!(await this.#directory.isServed())) throw this.#unavailable('cannot be reached');
      // An owner may have started since the first try. If it has frames, it has opened that socket before the other one.
      return (await this.#tryFrames()) ?? this.#use(await this.#openGrpc());
    } finally {
      this.#isChoosing = false;
    }
  }

  async #tryFrames(): Promise<FrameTransport | undefined> {
    const frames = this.#use(new FrameTransport(this.#directory.framesSocket));
    return (await frames.isAccepted) ? frames : undefined;
  }

  #use<R extends Route>(route: R): R {
    this.#route = route;
    route.setIdle?.(this.#isIdle);
    if (!this.#isClosed) return route;
    route.close();
    throw new SynodError('cancelled', 'the client is closed');
  }

  #unavailable(problem: string): SynodError {
    return new SynodError('unavailable', `${this.#directory.socket.address} ${problem}`);
  }
}
