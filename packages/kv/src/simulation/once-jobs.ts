import { invariant } from '@synod/kernel';
import type { Holding, RunOnceResult } from '../protocol/api.js';
import { attemptOf, isUncalled, parseRecord, type RunRecord } from '../jobs/attempts.js';
import { oncePrefixes } from '../protocol/job-keys.js';
import type { Change } from '../store/revisions.js';
import type { Truth } from './truth.js';

/** Checks the calls of `runOnce` against what has been committed. No record expires during a simulation. */
export class OnceJobs {
  readonly #truth: Truth;
  /** For the token of each run that has returned before its signal fired, or without reading it: the id of its call. */
  readonly #completed = new Map<number, string>();

  constructor(truth: Truth) {
    this.#truth = truth;
  }

  /**
   * Checks the start of a task. `isSafe` means that the caller can still rely on its lock, so the job must have no
   * record of completion yet. A caller that has lost its lock may start after that record was written, but only if it
   * joined the lock's queue before the write. `limit` is the option `attempts`.
   */
  started(name: string, { token }: Holding, isSafe: boolean, limit = Infinity): void {
    const record = this.#recordOf(name);
    invariant(!record || (!isSafe && record.mod > token), () => `the job ${name} does not start after its record`);
    const versions = this.#attemptsOf(name);
    const own = versions.findIndex(({ record }) => attemptOf(record, token));
    invariant(own >= 0, () => `an attempt of the job ${name} is recorded before its task starts`);
    // Count the attempts recorded since this caller joined the lock's queue, at revision `token`. Their callers have
    // waited together with it.
    const tokens = versions
      .slice(0, own)
      .flatMap(({ mod, record }) => (mod > token ? record.attempts.at(-1)!.token : []));
    const counted = new Set(tokens);
    for (const { record } of versions.slice(0, own)) {
      for (const attempt of record.attempts.filter(isUncalled)) counted.delete(attempt.token);
    }
    invariant(counted.size < limit, () => `callers that wait together start the job ${name} at most ${limit} times`);
  }

  /** Checks that a call which has rejected for lack of attempts was preceded by at least `limit` starts. */
  exhausted(name: string, limit = Infinity): void {
    const starts = this.#attemptsOf(name).at(-1)?.record.attempts.length ?? 0;
    invariant(starts >= limit, () => `a call for the job ${name} gives up only after ${limit} starts`);
  }

  returned(id: string, { signal, token }: Holding): void {
    if (!signal.aborted) this.#completed.set(token, id);
  }

  /**
   * Notes the return of a task that has not read its signal, guard or token, and so is always complete. Returns the
   * token of its attempt.
   */
  returnedBlindly(name: string, id: string): number {
    const attempts = this.#attemptsOf(name).flatMap(({ record }) => record.attempts);
    const own = attempts.findLast(({ host }) => host === id);
    invariant(own, () => `an attempt of the job ${name} is recorded before its task starts`);
    invariant(![...this.#completed.values()].includes(id), () => `a call does not repeat a complete task of ${name}`);
    this.#completed.set(own.token, id);
    return own.token;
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
      // Another holder of the lock may write the record, if the process that ran the task has noted its completion in
      // `completedBy`.
      const isNoted = this.#attemptsOf(name).some(({ record }) => record.completedBy === tokenOf(change));
      invariant(
        holder && (holder.value === id || isNoted),
        () => `the job ${name} is recorded by the holder of its lock`,
      );
    }
  }

  #attemptsOf(name: string): { readonly mod: number; readonly record: RunRecord }[] {
    const versions = this.#truth.changes.filter(({ key }) => key === oncePrefixes.attempts + name);
    return versions.map(({ mod, value }) => ({ mod, record: parseRecord(value) }));
  }

  #recordOf(name: string): Change | undefined {
    return this.#truth.keys.get(oncePrefixes.record + name);
  }
}

function tokenOf({ value }: Change): number {
  return (JSON.parse(value) as { token: number }).token;
}
