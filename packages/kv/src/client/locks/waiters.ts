// All of a client's waiters for one lock share one view of its queue, and one watch. They get the lock in the order of
// their tokens, so the first of them decides what the client has to look at. But while any of them would share the
// lock, the client follows the whole queue.
import { after, type KvClock } from '../../common/clock.js';
import { isTransient } from '../../protocol/errors.js';
import type { Backend, Event } from '../../protocol/protocol.js';
import { WriteOrder } from '../../protocol/write-order.js';
import { queueLimits, QueueReader, type QueueLimits } from './queue-reader.js';
import type { Place, QueueView } from './queue-view.js';
import { follow, sleepUnless, waitWithin } from '../../common/signals.js';

const timing = {
  retryMs: 200,
  /**
   * The longest time for which a view of the queue is kept after its last waiter has left, because the next waiter
   * often comes soon.
   */
  idleMs: 1_000,
  /**
   * A queue that is watched as a whole is read again after this time, because a watch that resumes on etcd can miss a
   * delete at the compacted revision.
   */
  viewMs: 60_000,
};

export interface Waiter extends Place {
  /**
   * Ends the wait: the waiter holds the lock, or its key is gone. Called at most once, and not after the waiter has
   * left.
   */
  readonly resolve: (standing: 'holds' | 'gone') => void;
  readonly reject: (error: unknown) => void;
}

/** The waiters of one client, by the name of their lock. */
export class LockQueues {
  limits: QueueLimits = queueLimits;
  readonly clock: KvClock;
  readonly locksEnd: AbortSignal;
  readonly #backend: Backend;
  readonly #byName = new Map<string, Waiters>();
  /** The contenders for each name that have not sent their key yet. */
  readonly #arrivals = new Map<string, { readonly order: WriteOrder; count: number }>();

  constructor(backend: Backend, clock: KvClock, locksEnd: AbortSignal) {
    this.#backend = backend;
    this.clock = clock;
    this.locksEnd = locksEnd;
  }

  readerOf(name: string): QueueReader {
    return new QueueReader(this.#backend, name, this.limits);
  }

  /**
   * Calls `send` once the contender's lease is `granted`, and this client's earlier contenders for the lock have sent
   * their keys or given up. Otherwise a contender that already has a lease, and passes no `granted`, would overtake
   * them.
   */
  async sendInOrder<T>(
    name: string,
    granted: Promise<void> | undefined,
    signal: AbortSignal,
    send: () => Promise<T>,
  ): Promise<T> {
    if (!granted && !this.#arrivals.has(name)) return send();
    const arrivals = this.#arrivals.get(name) ?? { order: new WriteOrder(), count: 0 };
    this.#arrivals.set(name, arrivals);
    arrivals.count++;
    const { turn, leave } = arrivals.order.take();
    try {
      await granted;
      if (turn) await waitWithin(this.clock, turn, { signal });
      return send();
    } finally {
      leave();
      arrivals.count--;
      if (arrivals.count === 0) this.#arrivals.delete(name);
    }
  }

  /** Adds a waiter, whose key must already be in the store. Returns this client's group of waiters for that lock. */
  join(name: string, waiter: Waiter): Waiters {
    const known = this.#byName.get(name);
    const waiters = known ?? new Waiters(this, this.readerOf(name));
    waiters.add(waiter);
    if (known) return known;
    this.#byName.set(name, waiters);
    void waiters.run(() => this.#byName.delete(name));
    return waiters;
  }
}

type Activity =
  | { readonly is: 'reading' }
  /** The client watches the whole queue, so a hand-over needs no request. */
  | { readonly is: 'following'; readonly view: QueueView }
  /**
   * The first waiter is far from the front, so the client watches only one key that blocks every exclusive waiter from
   * `token` on.
   */
  | { readonly is: 'sleeping'; readonly token: number };

/**
 * One client's waiters for one lock. They are served in rounds. A round reads the queue, and may then watch all of it
 * (follow) or one key of it (sleep), for as long as that suits the first waiter.
 */
export class Waiters {
  readonly #queues: LockQueues;
  readonly #reader: QueueReader;
  /** The waiters, in the order of their tokens, which is their order in the queue. */
  readonly #waiters: Waiter[] = [];
  /**
   * How many waiters want a shared lock or a semaphore. Any holder's release may let those in, so watching one key is
   * not enough.
   */
  #sharing = 0;
  /** The waiters up to this token have been seen behind another contender. */
  #blockedUpTo = 0;
  #window: number;
  #round = new AbortController();
  #activity: Activity = { is: 'reading' };
  /** Set while the queue is watched without a waiter. The watch ends after `events` more events, or by the timer. */
  #idle: { events: number; readonly cancelTimer: () => void } | undefined;

  constructor(queues: LockQueues, reader: QueueReader) {
    this.#queues = queues;
    this.#reader = reader;
    this.#window = reader.windowAfter(0);
  }

  add(waiter: Waiter): void {
    // Insert by token, because the answers to the waiters' join requests may arrive out of order.
    const before = this.#waiters.findLastIndex(({ token }) => token < waiter.token);
    this.#waiters.splice(before + 1, 0, waiter);
    if (waiter.permits > 1) this.#sharing++;
    this.#endIdleness();
    this.#review();
  }

  leave(waiter: Waiter): void {
    this.#remove(waiter);
    this.#review();
  }

  /** Whether the lock was seen to be busy while this waiter was there. */
  wasBlocked({ token }: Place): boolean {
    return token <= this.#blockedUpTo;
  }

  /** Runs rounds until no waiter is left, and then calls `onEnd`. */
  async run(onEnd: () => void): Promise<void> {
    const unfollow = follow({ abort: this.#endRound }, this.#queues.locksEnd);
    while (this.#waiters.length > 0) {
      this.#round = new AbortController();
      const { signal } = this.#round;
      try {
        await this.#runRound(signal);
      } catch (error) {
        if (!signal.aborted) await this.#failed(error, signal);
      }
      this.#endRound();
    }
    unfollow();
    onEnd();
  }

  async #runRound(signal: AbortSignal): Promise<void> {
    const hasValues = this.#sharing > 0;
    const window = hasValues ? Infinity : this.#window;
    const view = await this.#reader.read({ window, hasValues, last: this.#waiters.at(-1)! }, signal);
    if (signal.aborted) return;
    const next = this.#serve(view);
    // If no waiter is left, watch the queue for future waiters only if it is long, and so costly to read again.
    const isWorthKeeping = next === 'idle' && view.isWhole && view.size > this.#queues.limits.near;
    if (next === 'follow' || isWorthKeeping) await this.#follow(view, signal);
    else if (next === 'sleep') await this.#sleep(view, signal);
  }

  /**
   * Resolves waiters from the front for as long as they hold the lock or have lost their key. Returns what to do next
   * for the remaining ones.
   */
  #serve(view: QueueView): 'idle' | 'read' | 'follow' | 'sleep' {
    if (this.#sharing > 0 && !view.hasValues) return 'read';
    for (let [first] = this.#waiters; first; [first] = this.#waiters) {
      const standing = view.standingOf(first);
      if (standing === 'waits') this.#noteBlocked();
      if (standing === 'waits' || standing === 'unknown') return this.#needOf(first, view);
      this.#remove(first);
      first.resolve(standing);
    }
    return 'idle';
  }

  /** Marks all current waiters as blocked. Called when the first one is behind another contender, so that all are. */
  #noteBlocked(): void {
    this.#blockedUpTo = Math.max(this.#blockedUpTo, this.#waiters.at(-1)!.token);
  }

  #needOf(first: Waiter, view: QueueView): 'read' | 'follow' | 'sleep' {
    // The view is older than the first waiter's key, and the watch will deliver that key.
    if (view.isWhole && !view.covers(first)) return 'follow';
    if (this.#sharing === 0 && view.ahead(first).length > this.#queues.limits.near) return 'sleep';
    if (view.covers(first)) return 'follow';
    this.#window = this.#reader.windowAfter(this.#window);
    return 'read';
  }

  async #follow(view: QueueView, signal: AbortSignal): Promise<void> {
    const take = (events: readonly Event[]): boolean => {
      if (signal.aborted) return true;
      if (this.#idle) this.#idle.events -= events.length;
      if (view.apply(events) === 'outdated') this.#endRound();
      else this.#review();
      return signal.aborted;
    };
    this.#activity = { is: 'following', view };
    this.#review();
    const cancelTimer = after(this.#queues.clock, timing.viewMs, this.#endRound, { background: true });
    try {
      const followed = this.#reader.follow(view, signal, take).then(() => {
        if (!signal.aborted) this.#endRound();
      });
      await Promise.all([followed, this.#pollLeases(view, signal)]);
    } finally {
      cancelTimer();
    }
  }

  async #pollLeases(view: QueueView, signal: AbortSignal): Promise<void> {
    while (view.offLease.size > 0) {
      await sleepUnless(this.#queues.clock, timing.retryMs, signal);
      if (signal.aborted) return;
      await this.#reader.removeEnded(view, signal);
      this.#review();
    }
  }

  #sleep(view: QueueView, signal: AbortSignal): Promise<void> {
    const first = this.#waiters[0]!;
    this.#activity = { is: 'sleeping', token: first.token };
    this.#window = this.#reader.windowAfter(0);
    return this.#reader.sleepUntilNear(view, first, signal);
  }

  /** Called when the waiters or the view have changed. Ends the round if it no longer suits them. */
  #review(): void {
    const activity = this.#activity;
    const [first] = this.#waiters;
    if (activity.is === 'following') {
      const next = this.#serve(activity.view);
      if (next === 'idle') this.#stayIdle(activity.view);
      else if (next !== 'follow') this.#endRound();
      // The next round only has to find one key to watch, so the smallest read is enough.
      if (next === 'sleep') this.#window = this.#reader.windowAfter(0);
    } else if (!first) {
      this.#endRound();
    } else if (activity.is === 'sleeping') {
      if (this.#sharing > 0 || first.token < activity.token) this.#endRound();
      else this.#noteBlocked();
    }
  }

  /**
   * Keeps watching the queue for a future waiter, until `idleMs` have passed or the events have cost about as much as
   * another read. A partial view is dropped at once, because it would not include that waiter.
   */
  #stayIdle(view: QueueView): void {
    const { clock, limits } = this.#queues;
    this.#idle ??= {
      events: view.size + limits.near,
      cancelTimer: after(clock, timing.idleMs, this.#endRound, { background: true }),
    };
    if (!view.isWhole || this.#idle.events <= 0) this.#endRound();
  }

  #endIdleness(): void {
    this.#idle?.cancelTimer();
    this.#idle = undefined;
  }

  readonly #endRound = (): void => {
    this.#activity = { is: 'reading' };
    this.#endIdleness();
    this.#round.abort('the round has ended');
  };

  /**
   * Rejects the waiters after a failed read or watch. But a waiter that has already found the lock busy keeps its place
   * through an outage, for as long as its lease lasts.
   */
  async #failed(error: unknown, signal: AbortSignal): Promise<void> {
    this.#activity = { is: 'reading' };
    const failing = this.#waiters.filter((waiter) => !isTransient(error) || !this.wasBlocked(waiter));
    for (const waiter of failing) {
      this.#remove(waiter);
      waiter.reject(error);
    }
    if (this.#waiters.length > 0) await sleepUnless(this.#queues.clock, timing.retryMs, signal);
  }

  #remove(waiter: Waiter): void {
    const index = this.#waiters.indexOf(waiter);
    if (index < 0) return;
    this.#waiters.splice(index, 1);
    if (waiter.permits > 1) this.#sharing--;
  }
}
