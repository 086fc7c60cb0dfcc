import { invariant } from '@synod/kernel';
import type { Held } from '../protocol/api.js';
import type { Change } from '../store/revisions.js';
import type { Truth } from './truth.js';

/**
 * Checks the holders of locks against the committed queue. These checks hold even if clocks are wrong or a client
 * tampers with the keys, unlike those in workload.ts, which rely on the holders' abort signals.
 */
export class QueueChecks {
  readonly #truth: Truth;
  readonly #usedLeases = new Set<bigint>();

  constructor(truth: Truth) {
    this.#truth = truth;
  }

  /**
   * Checks that a starting task has been granted its lock. Older contenders can only leave, so it is enough to look at
   * the last revision at which the task's key was intact.
   */
  began(name: string, held: Held): void {
    const writes = this.#truth.changes.filter(({ key, mod }) => key === held.guard.key && mod >= held.token);
    const lease = writes[0]?.lease ?? 0n;
    const damage = writes.find((change) => change.lease !== lease);
    const lastIntact = damage ? damage.mod - 1 : this.#truth.revision;
    invariant(
      this.#isHolder(name, held, lastIntact),
      () => `a task of ${name} begins only when its key holds the lock`,
    );
    invariant(!this.#usedLeases.has(lease), 'a lease serves one acquisition');
    this.#usedLeases.add(lease);
  }

  /** Checks that a contender whose guarded transaction has succeeded held the lock at that revision. */
  guarded(name: string, held: Held, revision: number): void {
    invariant(this.#isHolder(name, held, revision), () => `the guard of ${name} holds only for a holder`);
  }

  /** Whether the key of a holder is as it was put, apart from its value. */
  isIntact({ guard, token }: Held, revision: number): boolean {
    const key = guard.key as string;
    const stored = this.#truth.keysAt(key, revision).find((each) => each.key === key);
    return stored?.create === token && key.endsWith(`/${stored.lease.toString(16)}`);
  }

  #isHolder(name: string, { token }: Held, revision: number): boolean {
    const upToOwn = this.#truth
      .keysAt(`${name}/`, revision)
      .filter(({ key, lease, create }) => key === `${name}/${lease.toString(16)}` && create <= token);
    return upToOwn.some(({ create }) => create === token) && upToOwn.every((each) => upToOwn.length <= permitsIn(each));
  }
}

function permitsIn({ value }: Change): number {
  return Number(/permits=(\w+)/.exec(value)?.[1] ?? 1);
}
