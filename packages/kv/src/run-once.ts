import type { FullKv, Holding, RunOnceOptions, RunOnceResult } from './api.js';
import { jobsOf } from './jobs/client-jobs.js';

/**
 * Runs a task for one of all the callers that give the same name. That caller holds a lock meanwhile, and then records
 * the completion. The others wait for the record, and resolve without running the task. The call outlasts outages.
 *
 * If the runner dies, throws or loses its lock, the next caller runs the task. So a task can start several times, and is
 * recorded once. It is complete only if it returns before its signal fires, or if it has lost its lock without ever reading
 * `signal`, `guard` or `token`. Nothing runs the task if no caller is left: for that, see {@link defineJob}.
 *
 * @param kv - A client from {@link openKv} or `startTestKv`.
 * @throws Whatever `task` threw, or a {@link SynodError}: `cancelled` by the signal or by `close`, `deadline` or the
 * error of an outage after `timeoutMs`, and `lock_lost` if the task has lost its lock twice, or after `timeoutMs`;
 * `refused` with the last failure once `attempts` are used up.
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
