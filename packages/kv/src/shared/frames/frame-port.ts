import type { Socket } from 'node:net';
import { realTime } from '@synod/kernel/internal/real-time';
import type { FaultBarrier } from '@synod/rpc/internal/host/fault-barrier';
import type { Backlog, GrpcLimits, GrpcService } from '@synod/rpc/server';
import type { ServedMethod } from './frame-call.js';
import { ServedConnection, type ConnectionPort } from './served-connection.js';

/** The interval between checks for clients that have stopped reading or sending. */
const lookMs = 1_000;
/** While memory is short, a client gets one more look for each so many bytes that wait for it. */
const bytesPerLook = 8 << 20;
const stopping = 'the server is stopping';

export interface FramePortOptions {
  readonly services: readonly GrpcService[];
  readonly backlog: Backlog;
  readonly barrier: FaultBarrier;
  readonly limits: Pick<GrpcLimits, 'maxCalls' | 'maxUnfinishedBytes' | 'messageMs' | 'pressedMessageMs'>;
}

/** Serves gRPC's handlers on connections that speak frames (see `frames.ts`), within the limits of a gRPC port. */
export class FramePort implements ConnectionPort {
  readonly methods: ReadonlyMap<string, ServedMethod>;
  openCalls = 0;
  readonly #options: FramePortOptions;
  readonly #connections = new Set<ServedConnection>();
  /** The connections that may hold memory. No timer runs while there are none. */
  readonly #watched = new Set<ServedConnection>();
  #nextLook: NodeJS.Timeout | undefined;
  /** Set once the port is closing. */
  #onLastClosed: (() => void) | undefined;

  constructor(options: FramePortOptions) {
    this.#options = options;
    this.methods = methodsOf(options.services);
  }

  accept(socket: Socket): void {
    const connection = new ServedConnection(socket, this);
    this.#connections.add(connection);
    socket.on('close', () => {
      this.#connections.delete(connection);
      this.#watched.delete(connection);
      if (this.#connections.size === 0) this.#onLastClosed?.();
    });
    if (this.#onLastClosed) connection.closeWhenDone(stopping);
  }

  /**
   * Refuses new calls, and waits at most `graceMs` for the running ones to finish and the clients to close. The connected
   * clients get the `reason`.
   */
  async close(graceMs: number, reason: string = stopping): Promise<void> {
    const closed = new Promise<void>((resolve) => (this.#onLastClosed = resolve));
    if (this.#connections.size === 0) this.#onLastClosed!();
    for (const connection of this.#connections) connection.closeWhenDone(reason);
    // A connection without a call gets the same time. Its client may be busy, and write before it reads the goodbye.
    // That write would break a destroyed connection, and the client would never learn that nobody has read it.
    const timer = realTime.setTimeout(() => {
      for (const { socket } of this.#connections) socket.destroy();
    }, graceMs);
    await closed;
    realTime.clearTimeout(timer);
    realTime.clearTimeout(this.#nextLook);
  }

  whyRefusing(): string | undefined {
    if (this.#onLastClosed) return stopping;
    const { limits, backlog } = this.#options;
    if (this.openCalls < limits.maxCalls) return undefined;
    backlog.onOverload(`${limits.maxCalls} calls are open, so further ones are refused`);
    return `too many open calls (limit ${limits.maxCalls})`;
  }

  watch(connection: ServedConnection): void {
    if (connection.socket.destroyed) return;
    this.#watched.add(connection);
    this.#nextLook ??= realTime.setTimeout(this.#look, lookMs).unref();
    if (connection.heldBytes > 0) this.#makeRoom();
  }

  fail(socket: Socket, error: unknown): void {
    this.#options.barrier.failConnection(socket, error);
  }

  /** Closes the connection that holds the most, if all of them together exceed the memory for requests. */
  #makeRoom(): void {
    let total = 0;
    let largest: ServedConnection | undefined;
    for (const connection of this.#watched) {
      total += connection.heldBytes;
      if (connection.heldBytes > (largest?.heldBytes ?? 0)) largest = connection;
    }
    if (total <= this.#options.limits.maxUnfinishedBytes) return;
    this.#shed(largest!, 'messages that are still arriving fill the memory for them, so connections are closed');
  }

  readonly #look = (): void => {
    const { backlog, limits } = this.#options;
    for (const connection of this.#watched) {
      const unread = connection.socket.writableLength;
      const pressedMs = limits.pressedMessageMs + Math.floor(unread / bytesPerLook) * lookMs;
      const patienceMs = backlog.isUnread ? Math.min(pressedMs, limits.messageMs) : limits.messageMs;
      if (connection.look() * lookMs >= patienceMs) {
        this.#shed(connection, 'clients do not finish their messages or read their responses, so they are cut off');
      } else if (unread === 0 && connection.heldBytes === 0) {
        this.#watched.delete(connection);
      }
    }
    this.#nextLook = this.#watched.size > 0 ? realTime.setTimeout(this.#look, lookMs).unref() : undefined;
  };

  #shed(connection: ServedConnection, reason: string): void {
    this.#options.backlog.onOverload(reason);
    this.#watched.delete(connection);
    connection.socket.destroy();
  }
}

/** Leaves out the methods that stream only their responses, such as a backup, which no client calls here. */
function methodsOf(services: readonly GrpcService[]): Map<string, ServedMethod> {
  const methods = new Map<string, ServedMethod>();
  for (const { definition, implementation } of services) {
    for (const [name, wire] of Object.entries(definition)) {
      const handle = implementation[name] as ServedMethod['handle'] | undefined;
      if (handle && wire.requestStream === wire.responseStream) methods.set(wire.path, { wire, handle });
    }
  }
  return methods;
}
