import { SynodError } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';

/**
 * A stream that holds at most this many bytes may exceed the limits, so that small requests are served while large ones
 * wait.
 */
const light = 64 * 1024;
/**
 * Once a large request has waited this long, small ones may no longer exceed the limit on bytes in flight, until the
 * large one has started or is gone.
 */
const timeoutMs = 100;
/** A waiting request retries whenever there may be room. One that has not retried for this long is considered gone. */
const goneMs = 1_000;
/** If requests keep having to wait for room for this long, an overload is reported. */
const overloadMs = 2_000;

export interface BacklogLimits {
  /**
   * Bytes of operations in flight: their requests, plus estimates of their answers. This lets only a few large ones run
   * at a time, because their values would delay all other messages between the servers.
   */
  readonly underWayBytes: number;
  /** Bytes of answers that clients have not read yet. */
  readonly unreadBytes: number;
  /** Bytes of operations that have arrived and wait to start. */
  readonly waitingBytes: number;
}

const MiB = 1024 * 1024;
const defaultLimits: BacklogLimits = { underWayBytes: 2 * MiB, unreadBytes: 32 * MiB, waitingBytes: 32 * MiB };

/** Something that waits for room in the backlog. */
export interface Waiting {
  proceed(): void;
}

/**
 * Tracks the approximate memory of all client operations on a server. While it is full, sessions start no operations
 * and are not read, and unary calls wait or are refused. Streams that hold little are admitted up to twice the limits.
 */
export class Backlog {
  readonly limits: BacklogLimits;
  /** @internal Receives the reason whenever a request is refused or held up for lack of room. The host logs it. */
  onOverload: (reason: string) => void = () => {};
  #inFlight = 0;
  #unread = 0;
  #deferred = 0;
  readonly #waiting = new Set<Waiting>();
  #waking = false;
  /** When a large request was first and last refused for lack of room. */
  #refused: { readonly since: number; readonly last: number } | undefined;
  /** When the current series of waits for room began, and when its latest wait began. */
  readonly #waits = { since: 0, last: -Infinity };

  constructor(limits: Partial<BacklogLimits> = {}) {
    this.limits = { ...defaultLimits, ...limits };
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** @deprecated Use `inFlight`. */
  get underWay(): number {
    return this.inFlight;
  }

  get unread(): number {
    return this.#unread;
  }

  /** Whether unread answers have reached their limit. Nothing large is admitted until some are read. */
  get isUnread(): boolean {
    return this.#unread >= this.limits.unreadBytes;
  }

  /** Whether a stream may start an operation that would make it hold `bytes` in total. */
  admits(bytes: number): boolean {
    const { underWayBytes } = this.limits;
    const times = this.#isTurnOfOthers ? 1 : timesFor(bytes);
    const isAdmitted = this.#inFlight < times * underWayBytes && this.takes(bytes);
    if (bytes > light) this.#note(isAdmitted);
    return isAdmitted;
  }

  /**
   * Whether data that already exists may be sent to a stream, which would then hold `bytes`. Only the limit on unread
   * answers applies, and not that on operations in flight.
   */
  takes(bytes: number): boolean {
    return this.#unread < timesFor(bytes) * this.limits.unreadBytes;
  }

  begin(bytes: number): void {
    this.#inFlight += bytes;
  }

  /** Records that an operation which held `bytes` has ended, with an answer of `unread` bytes. */
  answered(bytes: number, unread: number): void {
    this.#inFlight -= bytes;
    this.#unread += unread;
    this.#wakeSoon();
  }

  /** Releases the bytes of answers that were read or discarded. */
  read(bytes: number): void {
    this.#unread -= bytes;
    this.#wakeSoon();
  }

  /**
   * Reserves bytes for an answer whose size is known in advance. Returns a function that releases them, to be called
   * once. Throws `SynodError` `resource_exhausted` if there is no room.
   */
  lend(bytes: number): () => void {
    if (!this.admits(bytes)) throw this.refusal();
    this.answered(0, bytes);
    return () => this.read(bytes);
  }

  /** Whether an operation of this size can be queued. */
  hasRoomFor(bytes: number): boolean {
    return this.#deferred + bytes <= this.limits.waitingBytes;
  }

  /** Reserves bytes for queued operations. A negative number releases them. */
  defer(bytes: number): void {
    this.#deferred += bytes;
  }

  /** Registers a waiter. Its `proceed` is called once, when there may be room again. */
  wait(waiting: Waiting): void {
    this.#waiting.add(waiting);
    this.noteWait();
  }

  /**
   * @internal Records that a request must wait for room. A short wait is normal, but waits that continue are reported
   * as an overload.
   */
  noteWait(): void {
    const now = realTime.now();
    if (now - this.#waits.last > goneMs) this.#waits.since = now;
    this.#waits.last = now;
    if (now - this.#waits.since < overloadMs) return;
    this.onOverload('requests are held up, because those in flight or unread responses fill the memory for them');
  }

  /** @internal The error for a request that is refused for lack of room. */
  refusal(): SynodError {
    this.onOverload('unread responses or waiting requests fill the memory for them, so requests are refused');
    return new SynodError('resource_exhausted', 'too many unread responses: read them first; nothing was done');
  }

  leave(waiting: Waiting): void {
    this.#waiting.delete(waiting);
  }

  #note(isAdmitted: boolean): void {
    if (isAdmitted) {
      this.#refused = undefined;
      return;
    }
    const now = realTime.now();
    this.#refused = { since: this.#refused?.since ?? now, last: now };
  }

  get #isTurnOfOthers(): boolean {
    if (!this.#refused) return false;
    const now = realTime.now();
    if (now - this.#refused.last > goneMs) this.#refused = undefined;
    return this.#refused !== undefined && now - this.#refused.since > timeoutMs;
  }

  #wakeSoon(): void {
    if (this.#waiting.size === 0 || this.#waking) return;
    this.#waking = true;
    realTime.setImmediate(() => this.#wake());
  }

  /** Wakes the waiters in order. One that cannot finish waits again, behind the others. */
  #wake(): void {
    this.#waking = false;
    for (const waiting of [...this.#waiting]) {
      this.#waiting.delete(waiting);
      waiting.proceed();
    }
  }
}

function timesFor(bytes: number): number {
  return bytes <= light ? 2 : 1;
}
