import type { NodeId, Time } from '@synod/kernel';
import type { CheckView, Violation } from './records.js';

/** Evaluates the simulator's checks under names for people, counts them, and keeps the first violation. */
export class Checks {
  violation: Violation | undefined;
  readonly #now: () => Time;
  readonly #counts = new Map<string, number>();

  constructor(now: () => Time) {
    this.#now = now;
  }

  /** Lists checks before their first evaluation. */
  declare(names: readonly string[]): void {
    for (const name of names) this.#counts.set(name, 0);
  }

  /** `check` throws if the invariant is broken. That must not reach the server's loop, which would take it for its own error. */
  evaluate(name: string, server: NodeId, check: () => void): void {
    this.#counts.set(name, this.#counts.get(name)! + 1);
    try {
      check();
    } catch (error) {
      this.fail(name, server, (error as Error).message);
    }
  }

  fail(name: string, server: NodeId, problem: string): void {
    const what = problem.replace(/^invariant broken: /, '');
    this.violation ??= { time: this.#now(), check: name, server, what };
  }

  get view(): CheckView[] {
    return [...this.#counts].map(([name, count]) => ({ name, count }));
  }
}
