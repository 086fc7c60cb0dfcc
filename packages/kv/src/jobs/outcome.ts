// The one decision about an attempt whose task has ended: whether it counts as done, and if not, whose fault that is.
import type { Ending } from './attempts.js';

/** What is known about an attempt at the moment at which its task ends. */
export interface Facts {
  /** The task has returned, and not thrown. */
  readonly hasReturned: boolean;
  /** Its signal has fired, for whatever reason. */
  readonly wasSignalled: boolean;
  /** The task has read neither its signal, its guard nor its token. So it cannot have stopped early, or been fenced off. */
  readonly isBlind: boolean;
  /** Its lock is lost, or was not renewed in time and may be. */
  readonly isLockLost: boolean;
  /** The client has begun to close while the task was still within its time. */
  readonly isStopping: boolean;
  /** The closing client has refused a call, such as one of `lock`. The task may have made it, and left out that work. */
  readonly wasCallRefused: boolean;
  /** The signal that the caller of `runOnce` has given has fired. The task may obey that without reading its own. */
  readonly isCancelledByCaller: boolean;
}

/** The one point in which `runOnce` and `defineJob` judge the same facts differently. */
export interface OutcomeRules {
  /**
   * After which signals a blind task that returns is still done. A job's task gets its orders only through its context, so
   * it is done after any. The task of `runOnce` is a closure of its caller, and may have heard of a stop in other ways.
   */
  readonly blindTaskIsDoneAfter: 'anySignal' | 'lostLock';
}

export function outcomeOf(facts: Facts, rules: OutcomeRules): Ending['outcome'] {
  if (hasDoneAllWork(facts, rules)) return 'done';
  // A process that stops also closes what the task works with, so no error then is held against the task.
  if (facts.isStopping || facts.wasCallRefused || facts.isCancelledByCaller) return 'interrupted';
  if (facts.isLockLost) return 'lost';
  return 'failed';
}

function hasDoneAllWork(facts: Facts, { blindTaskIsDoneAfter }: OutcomeRules): boolean {
  if (!facts.hasReturned) return false;
  if (facts.wasCallRefused) return false;
  if (!facts.wasSignalled) return true;
  // From here on the task was told to stop, and a task that obeys also returns.
  if (!facts.isBlind || facts.isCancelledByCaller) return false;
  return blindTaskIsDoneAfter === 'anySignal' || facts.isLockLost;
}
