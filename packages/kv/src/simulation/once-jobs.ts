import { invariant } from '@synod/kernel';
import type { Holding, RunOnceResult } from '../api.js';
import { oncePrefixes } from '../client/once-call.js';
import type { Change } from '../store/revisions.js';
import type { Truth } from './truth.js';

/** Checks the calls of `runOnce` against what has been committed. No record expires within a run. */
export class OnceJobs {
  readonly #truth: Truth;
  /** For the token of each run that has returned before its signal fired: the id of its call. */
  readonly #completed = new Map<number, string>();

  constructor(truth: Truth) {
    this.#truth = truth;
  }

  /**
   * `isSafe`: the lock was not broken, and no clock was wrong. Otherwise a caller that has not heard of its loss may
   * start late, but never if the record is older than its place in the queue.
   */
  started(name: string, { token }: Holding, isSafe: boolean): void {
    const record = this.#recordOf(name);
    invariant(!record || (!isSafe && record.mod > token), () => `the job ${name} does not start after its record`);
  }

  returned(id: string, { signal, token }: Holding): void {
    if (!signal.aborted) this.#completed.set(token, id);
  }

  resolved(name: string, id: string, result: RunOnceResult<number>): void {
    const record = this.#recordOf(name);
    invariant(record, () => `no call for the job ${name} resolves without a record`);
    const isRight = result.ran ? result.value === tokenOf(record) : this.#completed.get(tokenOf(record)) !== id;
    invariant(isRight, () => `a call for the job ${name} says whether its own run is recorded`);
  }

  checkRecords(): void {
    const changes = this.#truth.changes.filter(({ key }) => key.startsWith(oncePrefixes.record));
    for (const change of changes) {
      const name = change.key.slice(oncePrefixes.record.length);
      invariant(change.version === 1, () => `the job ${name} is recorded once, and its record stays`);
      const id = this.#completed.get(tokenOf(change));
      invariant(id, () => `only a complete run of the job ${name} is recorded`);
      const prefix = `${oncePrefixes.lock}${name}/`;
      const queue = this.#truth.keysAt(prefix, change.mod);
      const contenders = queue.filter(({ key, lease }) => key === prefix + lease.toString(16));
      const [holder] = contenders.sort((a, b) => a.create - b.create);
      invariant(holder?.value === id, () => `the job ${name} is recorded by the holder of its lock`);
    }
  }

  #recordOf(name: string): Change | undefined {
    return this.#truth.keys.get(oncePrefixes.record + name);
  }
}

function tokenOf({ value }: Change): number {
  return (JSON.parse(value) as { token: number }).token;
}
