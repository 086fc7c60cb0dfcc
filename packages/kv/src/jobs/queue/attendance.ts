// Whether a live worker attends to the oldest open run of a job. Only then does `overlap: 'skip'` skip a later run. A wrong
// "no" costs one run that waits its turn, so every doubt goes that way.
import type { CallOptions } from '@synod/replica';
import { keyValuesOf, txnOf } from '../../protocol/requests.js';
import type { KeyValue } from '../../protocol/protocol.js';
import { attemptOf, parseRecord, type Runner } from '../attempts.js';
import type { JobKeys } from '../../protocol/job-keys.js';
import type { RecordStore } from '../record-store.js';

/** The time that a worker needs to take the lock for a run that it has queued. */
const lockingMs = 2_000;

/** The worker that asks, which has not yet run a task of the job. */
export interface NewWorker {
  /** The revision at which it first saw the open runs; `Infinity` until then. Its own locks are all later. */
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

  // This worker attends to what was queued while it was there, and to what it waits for.
  const id = run.key.toString().slice(keys.open.length);
  if (run.createRevision > worker.startRevision() || worker.hasCallerFor(id)) return true;

  // A store counts no time while it is down, so it may still hold the lock of a process that died with it last night.
  const record = parseRecord(run.value.toString());
  const activeAt = record.attempts.at(-1)?.startedAt ?? record.queuedAt;
  const { startedAt: storeStartedAt = -Infinity } = store.context.backend;
  if (activeAt < storeStartedAt) return false;

  const attempt = holder && attemptOf(record, Number(holder.createRevision));
  if (attempt) return !hasExited(attempt, store.runner);
  // Another worker holds the lock in the pause between two attempts, or is about to take it.
  const isHeldByAnother = holder !== undefined && holder.createRevision <= worker.startRevision();
  const isJustQueued = record.attempts.length === 0 && store.now - record.queuedAt < lockingMs;
  return isHeldByAnother || isJustQueued;
}

function oldestOf(kvs: readonly KeyValue[]): KeyValue | undefined {
  return kvs.toSorted((a, b) => Number(a.createRevision - b.createRevision))[0];
}

/** Its lock outlasts it by up to the TTL. Only a process on the same host can know better. */
function hasExited({ host, pid }: Runner, self: Runner): boolean {
  if (host !== self.host || pid === self.pid) return false;
  try {
    process.kill(pid, 0); // sends no signal
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}
