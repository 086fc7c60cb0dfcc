import type { Clock } from '@synod/kernel';
import { Backlog, http2StreamOf } from '@synod/rpc/internal/server-parts';

const MiB = 1 << 20;
/** The largest message that counts as small. Larger ones wait in queues of their own (see `Lane`). */
export const smallBytes = 64 << 10;
/**
 * A message up to this size takes less memory than its gRPC call does, so each call may hold one even when memory is
 * short.
 */
export const tinyBytes = 2 << 10;
const limits = { inFlightBytes: 16 * MiB, unreadBytes: 64 * MiB, waitingBytes: 96 * MiB };

/**
 * Small responses, large responses and large requests each have their own queue, so no message queues behind one of
 * another kind.
 */
export type Lane = 'small' | 'large' | 'request';
/** A number of bytes for each kind of message. */
type BytesByLane = Record<Lane, number>;

/** The memory limits of one connection. Its calls wait while it holds this many bytes of their kind of message. */
const shares: BytesByLane = { small: 8 * MiB, large: 16 * MiB, request: 4 * MiB };
/**
 * The most bytes that are counted for one message. A large one counts for at most half of the server's limit, so that
 * one connection cannot keep all others waiting.
 */
const mostCounted: BytesByLane = { small: Infinity, large: limits.unreadBytes / 2, request: limits.inFlightBytes / 2 };

/**
 * Tracks the memory that one call holds. If `lane` is omitted, the bytes count as a small or large response, by their
 * number.
 */
export interface Account {
  /** Whether the connection or the server has no room for small responses. */
  readonly isPressed: () => boolean;
  /**
   * Whether the call may take `bytes` now. If not, it is queued, and `retry` is called at its turn. `retry` must call
   * `admits` again synchronously, or the turn is lost.
   */
  readonly admits: (bytes: number, retry: () => void, lane?: Lane) => boolean;
  /** Counts bytes until the returned function is called. Closing the account also releases those of a response. */
  readonly hold: (bytes: number, lane?: Lane) => () => void;
  /**
   * Releases the memory of the call's responses, and runs its pending `retry`. A closed account admits everything, and
   * counts no further responses.
   */
  readonly close: () => void;
}

function laneOf(responseBytes: number): Lane {
  return responseBytes > smallBytes ? 'large' : 'small';
}

/**
 * Makes calls wait while the port's memory for messages is used up. Within one `Lane`, connections are served
 * round-robin, and each one's waiting calls in order. A call may overtake those that wait in another lane.
 */
export class Turns {
  readonly backlog = new Backlog(limits);
  readonly #clock: Clock;
  /**
   * The bytes that each connection holds. Streams of watches and renewals are counted apart, so that an unread watch
   * does not delay unary calls.
   */
  readonly #connections = { unary: new WeakMap<object, BytesByLane>(), stream: new WeakMap<object, BytesByLane>() };
  readonly #queues: Record<Lane, Map<BytesByLane, Set<() => void>>> = {
    small: new Map(),
    large: new Map(),
    request: new Map(),
  };
  /**
   * Set while `#wake` runs a `retry` of this lane, so that its call of `admits` succeeds instead of being queued again.
   */
  #wakingLane: Lane | undefined;
  #isWaking = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Opens the memory account of a call. All calls that name no connection and have no HTTP/2 session count as one. */
  open(call: object, kind: 'unary' | 'stream'): Account {
    const session = (call as { readonly connection?: object }).connection ?? http2StreamOf(call)?.session ?? this;
    const connection = this.#connections[kind].get(session) ?? { small: 0, large: 0, request: 0 };
    this.#connections[kind].set(session, connection);
    const own: BytesByLane = { small: 0, large: 0, request: 0 };
    let waiting: { readonly lane: Lane; readonly retry: () => void } | undefined;
    let isClosed = false;
    const add = (lane: Lane, bytes: number): void => {
      // Closing has already released the responses. A request keeps counting, because it stays queued for the log even
      // if its call is cancelled.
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
        if (this.#wakingLane === lane) {
          this.#wakingLane = undefined;
          return true;
        }
        waiting = { lane, retry };
        // Record an overload only if memory is short. Every large message waits for one turn of the event loop, even on
        // an idle server.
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

  #hasRoom(lane: Lane, connection: BytesByLane): boolean {
    if (connection[lane] >= shares[lane]) return false;
    if (lane === 'request') return this.backlog.inFlight < limits.inFlightBytes;
    return lane === 'large' ? !this.backlog.isUnread : connection.small === 0 || this.backlog.takes(smallBytes);
  }

  /** Removes `retry` from its connection's queue. Returns whether it was queued. */
  #leave(lane: Lane, connection: BytesByLane, retry: () => void): boolean {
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
      this.#wakingLane = lane;
      retry!();
      this.#wakingLane = undefined;
    }
  }
}
