import type { FullKv, Holding, RunOnceOptions, RunOnceResult } from './protocol/api.js';
import { jobsOf } from './jobs/client-jobs.js';

/**
 * Runs a task for one of all the callers that give the same name. That caller holds a lock meanwhile, and then records
 * the completion. The others wait for the record, and resolve without running the task. The call outlasts outages.
 *
 * If the task throws, or its process dies or loses the lock, the next caller runs the task again. So the task can start any
 * number of times, unless `attempts` sets a limit, but its completion is recorded only once. If no caller is left, nobody
 * retries it: use {@link defineJob} for that.
 *
 * A task counts as complete if it returns before its signal fires. After a lost lock it also counts as complete if it returns
 * without ever having read `signal`, `guard` or `token`, because it then cannot have stopped early. That does not apply
 * if it has called `setValue`, or the caller's signal has fired. A task never counts as complete if the closing
 * client has refused a call, such as one of `lock` or `elect`, while it ran.
 *
 * @param kv - A client from {@link openKv} or `startTestKv`.
 * @throws Whatever `task` threw, or a {@link SynodError}: `cancelled` by the signal or by `close`, `deadline` or the
 * error of an outage after `timeoutMs`, `lock_lost` if the task loses its lock a second time or loses it after
 * `timeoutMs`, and `refused` with the last failure once `attempts` are used up.
 *
 * @example
 * ```ts
 * import { openKv, runOnce } from '@synod/kv';
 *
 * const kv = await openKv({ memory: true });
 * console.log(await runOnce(kv, 'invoices-monday', () => 12)); // { ran: true, value: 12 }
 * console.log(await runOnce(kv, 'invoices-monday', () => 12)); // { ran: false }
 * await kv.close();
 * ```
 */
export async function runOnce<T>(
  kv: FullKv,
  name: string,
  task: (held: Holding) => T | PromiseLike<T>,
  options: RunOnceOptions = {},
): Promise<RunOnceResult<T>> {
  return jobsOf(kv).runOnce(name, task, options);
}
