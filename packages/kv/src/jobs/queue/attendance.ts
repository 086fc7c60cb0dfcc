// Decides whether the oldest open run of a job is *attended*, which means that a live worker is working on it. Only
// then does `overlap: 'skip'` skip a later run. The answer is an estimate: a worker that has died on another host looks
// alive until its lock expires. If a live worker is overlooked, the later run only waits instead of being skipped.
import type { CallOptions } from '@synod/replica';
import { keyValuesOf, txnOf } from '../../protocol/requests.js';
import type { KeyValue } from '../../protocol/protocol.js';
import { attemptOf, parseRecord, type Runner } from '../attempts.js';
import type { JobKeys } from '../../protocol/job-keys.js';
import type { RecordStore } from '../record-store.js';

/** The time that a worker needs to take the lock for a run that it has queued. */
const lockingMs = 2_000;

/** The worker that calls `isAttended`. It has not yet run a task of the job. */
export interface NewWorker {
  /**
   * The revision at which the worker first listed the open runs; `Infinity` until then. Its own locks all have later
   * revisions.
   */
  startRevision(): number;
  hasCallerFor(id: string): boolean;
}

export async function isAttended(
  store: RecordStore,
  keys: JobKeys,
  worker: NewWorker,
  limits: CallOptions,
): Promise<boolean> {
  const request = txnOf({ then: [keys.open, `${keys.lock}/`].map((get) => ({ get, prefix: true })) });
  const { responses } = await store.context.backend.call('txn', request, limits);
  const [run, holder] = responses.map((response) => oldestOf(keyValuesOf(response)));
  if (!run) return false;

  // This worker will itself take a run that was queued after it started, or for which one of its callers waits.
  const id = run.key.toString().slice(keys.open.length);
  if (run.createRevision > worker.startRevision() || worker.hasCallerFor(id)) return true;

  // If this client has started a single-node store, a run that was last active before then counts as abandoned, even if
  // the lock is held. Leases do not expire while a store is down, so the lock may belong to a process that died with
  // it.
  const record = parseRecord(run.value.toString());
  const activeAt = record.attempts.at(-1)?.startedAt ?? record.queuedAt;
  const { startedAt: storeStartedAt = -Infinity } = store.context.backend;
  if (activeAt < storeStartedAt) return false;

  const attempt = holder && attemptOf(record, Number(holder.createRevision));
  if (attempt) return !hasExited(attempt, store.runner);
  // No attempt is running. The run still counts as attended if another worker holds the lock, as in the backoff between
  // two attempts, or if the run is so new that a worker is about to take the lock.
  const isHeldByAnother = holder !== undefined && holder.createRevision <= worker.startRevision();
  const isJustQueued = record.attempts.length === 0 && store.now - record.queuedAt < lockingMs;
  return isHeldByAnother || isJustQueued;
}

function oldestOf(kvs: readonly KeyValue[]): KeyValue | undefined {
  return kvs.toSorted((a, b) => Number(a.createRevision - b.createRevision))[0];
}

/**
 * Whether the process of an attempt is known to have exited, although its lock may last for another TTL. That can be
 * checked only on the same host.
 */
function hasExited({ host, pid }: Runner, self: Runner): boolean {
  if (host !== self.host || pid === self.pid) return false;
  try {
    process.kill(pid, 0); // sends no signal
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}
