import type { Clock, Random, Time } from '@synod/kernel';

/** The faults that a test can inject into one client. All but `reset` and `crash` last until `heal`. */
export interface ClientFaults {
  /** Cuts the client off. It cannot connect, and the messages on its open connections are held back until `heal`. */
  cut(): void;
  /** Delays each message by `ms` milliseconds, or by a random time between `ms` and `mostMs`. */
  delay(ms: number, mostMs?: number): void;
  /** Delivers each read and each idempotent write a second time, `afterMs` milliseconds later. */
  repeat(afterMs: number): void;
  /** The client runs no timer and reads no response, as in a long garbage collection. */
  stall(): void;
  /** Ends `cut`, `delay`, `repeat` and `stall`. */
  heal(): void;
  /** Breaks the client's connections once. Requests in flight still arrive. */
  reset(): void;
  /** Ends the client permanently, as `kill -9` does. Its calls never settle, and it releases nothing. */
  crash(): void;
}

/** The clock and the network of one client. */
export class ClientProcess implements Clock, ClientFaults {
  /** Called by `reset` and `crash`. */
  readonly onReset = new Set<() => void>();
  isAlive = true;
  repeatAfterMs: number | undefined;
  /** The client's time of day, which a test or a simulation may replace. */
  wall = (): number => this.now();
  readonly #world: Clock;
  readonly #random: Random;
  readonly #rate: number;
  #wallSet = new AbortController();
  #delayMs: readonly [number, number] = [0, 0];
  /**
   * `#inTransit` has the messages that `cut` holds back, and `#due` the tasks that `stall` holds back. Each is
   * undefined while its fault is not active.
   */
  #inTransit: (() => void)[] | undefined;
  #due: (() => void)[] | undefined;

  /** `rate` is the speed of this client's clock, relative to `world`. */
  constructor(world: Clock, random: Random, rate = 1) {
    [this.#world, this.#random, this.#rate] = [world, random, rate];
  }

  get isCut(): boolean {
    return this.#inTransit !== undefined;
  }

  now(): Time {
    return this.#world.now() * this.#rate;
  }

  wallSet(): AbortSignal {
    return this.#wallSet.signal;
  }

  /**
   * Wakes the client's job schedules after the time of day was set. They would otherwise take up to a minute to see the
   * new time.
   */
  noticeWallSet(): void {
    this.run(() => {
      this.#wallSet.abort();
      this.#wallSet = new AbortController();
    });
  }

  at(time: Time, task: () => void): () => void {
    let isCancelled = false;
    const cancel = this.#world.at(time / this.#rate, () =>
      this.run(() => {
        if (!isCancelled) task();
      }),
    );
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  soon(task: () => void): void {
    this.#world.soon(() => this.run(task));
  }

  /** Runs a task in this process: later if it is stalled, and never if it has crashed. */
  run(task: () => void): void {
    if (this.#due) this.#due.push(task);
    else if (this.isAlive) task();
  }

  /**
   * Simulates the network for one message in either direction: calls `arrive` after the current delay, and not during a
   * cut.
   */
  carry(arrive: () => void, afterMs = 0): void {
    const [least, most] = this.#delayMs;
    const ms = afterMs + least + (most - least) * this.#random();
    const land = (): void => {
      if (this.#inTransit) this.#inTransit.push(arrive);
      else arrive();
    };
    if (ms === 0) this.#world.soon(land);
    else this.#world.at(this.#world.now() + ms, land);
  }

  cut(): void {
    this.#inTransit ??= [];
  }

  delay(ms: number, mostMs = ms): void {
    if (!(ms >= 0 && mostMs >= ms && mostMs < Infinity)) throw new RangeError(`delay: ${ms} to ${mostMs} is no range`);
    this.#delayMs = [ms, mostMs];
  }

  repeat(afterMs: number): void {
    if (!(afterMs >= 0 && afterMs < Infinity)) throw new RangeError(`repeat: must be at least 0, got ${afterMs}`);
    this.repeatAfterMs = afterMs;
  }

  stall(): void {
    this.#due ??= [];
  }

  resume(): void {
    for (const task of this.#due ?? []) this.soon(task);
    this.#due = undefined;
  }

  heal(): void {
    const inTransit = this.#inTransit ?? [];
    this.#inTransit = this.repeatAfterMs = undefined;
    this.#delayMs = [0, 0];
    this.resume();
    for (const arrive of inTransit) this.carry(arrive);
  }

  reset(): void {
    for (const listener of [...this.onReset]) listener();
  }

  crash(): void {
    this.isAlive = false;
    this.reset();
  }
}
