import type { Clock } from '@synod/kernel';
import { Backlog, http2StreamOf } from '@synod/rpc/server';

const MiB = 1 << 20;
/** A message up to this size is small. */
export const smallBytes = 64 << 10;
/** A message up to this size takes less memory than its call, so each call may have one whatever others hold. */
export const tinyBytes = 2 << 10;
const limits = { inFlightBytes: 16 * MiB, unreadBytes: 64 * MiB, waitingBytes: 96 * MiB };

/** Small responses, large responses and large requests each have their own queue, so one kind cannot delay another. */
export type Lane = 'small' | 'large' | 'request';
/** Bytes, by lane. */
type Held = Record<Lane, number>;

/** A connection waits while it holds so much. */
const shares: Held = { small: 8 * MiB, large: 16 * MiB, request: 4 * MiB };
/** One message counts for at most half of its bound, so that one connection cannot keep the others waiting. */
const mostCounted: Held = { small: Infinity, large: limits.unreadBytes / 2, request: limits.inFlightBytes / 2 };

/** The memory of one call. Without a `lane`, bytes are those of a response. */
export interface Account {
  /** Whether the connection or the server has no room for small responses. */
  readonly isPressed: () => boolean;
  /** Whether the call may go on now. If not, `retry` is called at its turn, and must ask again at once. */
  readonly admits: (bytes: number, retry: () => void, lane?: Lane) => boolean;
  /** Counts bytes until the returned function is called, or the account is closed. */
  readonly hold: (bytes: number, lane?: Lane) => () => void;
  /** Frees its responses, and calls what waits. From then on it admits everything and counts nothing. */
  readonly close: () => void;
}

function laneOf(responseBytes: number): Lane {
  return responseBytes > smallBytes ? 'large' : 'small';
}

/** Makes calls wait while the backlog is full. Connections take turns, and the calls of each keep their order. */
export class Turns {
  readonly backlog = new Backlog(limits);
  readonly #clock: Clock;
  /** A connection's streams have a share of their own, so a watcher that is not read does not delay its requests. */
  readonly #connections = { unary: new WeakMap<object, Held>(), stream: new WeakMap<object, Held>() };
  readonly #queues: Record<Lane, Map<Held, Set<() => void>>> = {
    small: new Map(),
    large: new Map(),
    request: new Map(),
  };
  /** The lane whose turn is being taken. */
  #called: Lane | undefined;
  #isWaking = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls without a network count as one connection. */
  open(call: object, kind: 'unary' | 'stream'): Account {
    const session = http2StreamOf(call)?.session ?? this;
    const connection = this.#connections[kind].get(session) ?? { small: 0, large: 0, request: 0 };
    this.#connections[kind].set(session, connection);
    const own: Held = { small: 0, large: 0, request: 0 };
    let waiting: { readonly lane: Lane; readonly retry: () => void } | undefined;
    let isClosed = false;
    const add = (lane: Lane, bytes: number): void => {
      // A request stays in the log's queue when its call is cancelled.
      if (isClosed && lane !== 'request') return;
      own[lane] += bytes;
      connection[lane] += bytes;
      if (lane === 'request') this.backlog.begin(bytes);
      else this.backlog.answered(0, bytes);
      if (bytes < 0) this.#wakeSoon();
    };
    return {
      isPressed: () => !this.#hasRoom('small', connection),
      admits: (bytes, retry, lane = laneOf(bytes)) => {
        const queue = this.#queues[lane];
        const isFree = lane === 'small' && !queue.has(connection) && this.#hasRoom(lane, connection);
        if (isClosed || isFree || (bytes <= tinyBytes && own.small === 0)) return true;
        if (this.#called === lane) {
          this.#called = undefined;
          return true;
        }
        waiting = { lane, retry };
        // Every large message waits for one turn of the event loop, even on an idle server. That is no overload.
        if (!this.#hasRoom(lane, connection)) this.backlog.noteWait();
        queue.set(connection, (queue.get(connection) ?? new Set()).add(retry));
        this.#wakeSoon();
        return false;
      },
      hold: (bytes, lane = laneOf(bytes)) => {
        const counted = Math.min(bytes, mostCounted[lane]);
        add(lane, counted);
        return () => add(lane, -counted);
      },
      close: () => {
        add('small', -own.small);
        add('large', -own.large);
        isClosed = true;
        if (waiting && this.#leave(waiting.lane, connection, waiting.retry)) waiting.retry();
      },
    };
  }

  #hasRoom(lane: Lane, connection: Held): boolean {
    if (connection[lane] >= shares[lane]) return false;
    if (lane === 'request') return this.backlog.inFlight < limits.inFlightBytes;
    return lane === 'large' ? !this.backlog.isUnread : connection.small === 0 || this.backlog.takes(smallBytes);
  }

  /** Returns whether it was waiting. */
  #leave(lane: Lane, connection: Held, retry: () => void): boolean {
    const retries = this.#queues[lane].get(connection);
    const wasWaiting = retries?.delete(retry) ?? false;
    if (retries?.size === 0) this.#queues[lane].delete(connection);
    return wasWaiting;
  }

  #wakeSoon(): void {
    const { small, large, request } = this.#queues;
    if (this.#isWaking || small.size + large.size + request.size === 0) return;
    this.#isWaking = true;
    this.#clock.soon(() => {
      this.#isWaking = false;
      // A large message takes much CPU time too, so the event loop gets a turn after each.
      this.#wake('small', 256);
      this.#wake('large', 1);
      this.#wake('request', 1);
    });
  }

  #wake(lane: Lane, most: number): void {
    const queue = this.#queues[lane];
    let count = 0;
    for (const [connection, retries] of queue) {
      if (!this.#hasRoom(lane, connection)) continue;
      if (count++ === most) return this.#wakeSoon();
      const [retry] = retries;
      retries.delete(retry!);
      queue.delete(connection);
      if (retries.size > 0) queue.set(connection, retries);
      this.#called = lane;
      retry!();
      this.#called = undefined;
    }
  }
}
