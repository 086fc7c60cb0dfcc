// The room beyond the quota in which workers run a backlog of jobs.
//
// A queued run has no lease, so it does not expire. A worker must lock, start and end it, and all of that needs room.
// So a store that queued runs have filled would stay full until an operator steps in. The commands of workers therefore
// carry a slightly larger quota, and those that queue further runs do not. The records of ended runs expire after the
// job's `keep`, which frees room for the workers to continue.
import { jobPrefixes, runPrefix, startsWith } from '../protocol/job-keys.js';
import { spanOf, type pb, type Request } from '../protocol/protocol.js';
import { keysOf } from '../protocol/requests.js';
import type { LoggedMethod } from '../store/commands.js';
import type { KvMachine } from '../store/kv-machine.js';
import { overheadBytes, Revisions } from '../store/revisions.js';

const openRuns = spanOf(keysOf(jobPrefixes.open, true));

/** The upper limit of the room beyond a quota that `backlogRoomFor` gives to a request. */
export function mostBacklogRoom(quotaBytes: number): number {
  return Math.max(32 << 10, Math.floor(quotaBytes / 32));
}

/** The bytes by which this request may exceed the quota. */
export function backlogRoomFor<M extends LoggedMethod>(
  machine: KvMachine,
  quotaBytes: number,
  type: M,
  request: Request<M>,
): number {
  const isFarFromFull = machine.bytes < quotaBytes / 2;
  const share = isFarFromFull ? 0 : shareOf(type, request);
  if (share === 0) return 0;
  const { store } = machine.state;
  const waitingRuns = Math.max(0, Revisions.indexOf(store).count(openRuns, store.revision) - 1);
  // The allowance grows with the number of queued runs, so a store that is full of other data gets almost none.
  const roomBytes = Math.min(waitingRuns * overheadBytes, mostBacklogRoom(quotaBytes));
  return Math.floor(share * roomBytes);
}

/**
 * Returns the fraction of the room beyond the quota that a request may use. Joining the queue of a job's lock may use
 * only half. The rest is kept for the lock's holder, so that it can record a task that has run.
 */
function shareOf(type: LoggedMethod, request: object): number {
  // A grant does not say whether it is for a job, so every grant may use the room. If the lease is for something else,
  // the put of its key is still refused, and Synod's client then revokes the unused lease.
  if (type === 'leaseGrant') return 1;
  if (type === 'lockJoin') return (request as Request<'lockJoin'>).name.startsWith(jobPrefixes.lock) ? 1 / 2 : 0;
  if (type !== 'txn') return 0;
  const { compare, success } = request as pb.TxnRequest;
  const isUnderJobLock = compare.some(({ key }) => startsWith(key, jobPrefixes.lock));
  const puts = success.flatMap(({ request: step }) => (step?.$case === 'requestPut' ? [step.value.key] : []));
  // Only the records of jobs get extra room. A task may write keys of its own under the job's lock, and those get none.
  const isRecord = puts.length > 0 && puts.every((key) => startsWith(key, runPrefix));
  if (!isUnderJobLock || !isRecord) return 0;
  const joinsQueue = puts.some((key) => startsWith(key, jobPrefixes.lock));
  return joinsQueue ? 1 / 2 : 1;
}
