import { AsyncResource } from 'node:async_hooks';
import type { Time } from './machine.js';
import { realTime } from './real-time.js';

/** setTimeout takes 32 bits of milliseconds; a longer delay would fire at once. */
const longestMs = 2 ** 31 - 1;
const notQueued = -1;

interface Timer {
  readonly dueAt: Time;
  /** Orders the timers of one time. */
  readonly number: number;
  readonly task: () => void;
  /** The `AsyncLocalStorage` context of the caller. */
  readonly scope: AsyncResource;
  readonly keepsAlive: boolean;
  /** Its place in the heap. */
  place: number;
}

/**
 * Runs any number of timers on one of Node's. Most are deadlines that are cancelled soon, and for each of those Node would
 * make a list and a call into libuv. As in Node, all microtasks run between two timers.
 */
export class TimerQueue {
  readonly #onRun: (dueAt: Time, now: Time) => void;
  /** A binary heap, earliest first. */
  readonly #heap: Timer[] = [];
  #lastNumber = 0;
  #keepingAlive = 0;
  /** Node's timer. It is not moved when the first timer is cancelled, so it may find nothing to do. */
  #wakeUp: NodeJS.Timeout | undefined;
  #wakeUpAt = Infinity;

  /** `onRun` is called before each timer. */
  constructor(onRun: (dueAt: Time, now: Time) => void) {
    this.#onRun = onRun;
  }

  /** Runs `task` in a later turn, and not before `time`. Returns the function that cancels it. */
  add(time: Time, task: () => void, keepsAlive: boolean): () => void {
    const now = realTime.now();
    const dueAt = time > now ? time : now;
    this.#lastNumber++;
    const scope = new AsyncResource('SynodTimer');
    const timer: Timer = { dueAt, number: this.#lastNumber, task, scope, keepsAlive, place: this.#heap.length };
    this.#heap.push(timer);
    this.#moveUp(timer);
    if (keepsAlive) this.#keepAlive(1);
    if (dueAt < this.#wakeUpAt || !this.#wakeUp) this.#arm(dueAt, now);
    return () => this.#remove(timer);
  }

  #keepAlive(change: 1 | -1): void {
    this.#keepingAlive += change;
    if (this.#keepingAlive > 0) this.#wakeUp?.ref();
    else this.#wakeUp?.unref();
  }

  #arm(time: Time, now: Time): void {
    realTime.clearTimeout(this.#wakeUp);
    const ms = Math.min(longestMs, Math.max(1, Math.ceil(time - now)));
    this.#wakeUp = realTime.setTimeout(this.#wokeUp, ms);
    this.#wakeUpAt = time;
    if (this.#keepingAlive === 0) this.#wakeUp.unref();
  }

  readonly #wokeUp = (): void => {
    // Until the timers that are due have run, a new one need not arm anything.
    this.#wakeUpAt = -Infinity;
    this.#runNext(realTime.now(), this.#lastNumber);
  };

  /** Runs only timers that existed and were due at the wake-up, so that a chain of them cannot starve the sockets. */
  #runNext(wokeAt: Time, lastNumber: number): void {
    const timer = this.#heap[0];
    // Node's timers count in whole milliseconds of their own, and may fire a little early.
    const isDue = timer !== undefined && timer.dueAt <= wokeAt && timer.number <= lastNumber;
    if (!isDue) return this.#sleep();
    this.#remove(timer);
    // A tick that a microtask asks for follows all other microtasks. It is asked for first, because the task may throw.
    realTime.queueMicrotask(() => realTime.nextTick(() => this.#runNext(wokeAt, lastNumber)));
    this.#onRun(timer.dueAt, realTime.now());
    timer.scope.runInAsyncScope(timer.task);
  }

  #sleep(): void {
    const [first] = this.#heap;
    this.#wakeUp = undefined;
    this.#wakeUpAt = Infinity;
    if (first) this.#arm(first.dueAt, realTime.now());
  }

  #remove(timer: Timer): void {
    const { place } = timer;
    if (place === notQueued) return;
    timer.place = notQueued;
    if (timer.keepsAlive) this.#keepAlive(-1);
    const last = this.#heap.pop()!;
    if (last === timer) return;
    this.#put(last, place);
    this.#moveUp(last);
    this.#moveDown(last);
  }

  #moveUp(timer: Timer): void {
    while (timer.place > 0) {
      const parent = this.#heap[(timer.place - 1) >> 1]!;
      if (!isBefore(timer, parent)) return;
      this.#swap(timer, parent);
    }
  }

  #moveDown(timer: Timer): void {
    const heap = this.#heap;
    for (let left = 2 * timer.place + 1; left < heap.length; left = 2 * timer.place + 1) {
      const isRightEarlier = left + 1 < heap.length && isBefore(heap[left + 1]!, heap[left]!);
      const child = heap[isRightEarlier ? left + 1 : left]!;
      if (!isBefore(child, timer)) return;
      this.#swap(timer, child);
    }
  }

  #swap(one: Timer, other: Timer): void {
    const { place } = one;
    this.#put(one, other.place);
    this.#put(other, place);
  }

  #put(timer: Timer, place: number): void {
    this.#heap[place] = timer;
    timer.place = place;
  }
}

function isBefore(one: Timer, other: Timer): boolean {
  return one.dueAt < other.dueAt || (one.dueAt === other.dueAt && one.number < other.number);
}
