// The one decision about an attempt whose task has ended: whether it counts as done, and if not, whose fault that is.
import type { Ending } from './attempts.js';

/** The facts about an attempt at the moment at which its task ends. */
export interface Facts {
  /** The task has returned, and not thrown. */
  readonly hasReturned: boolean;
  /** The task's signal has fired, for whatever reason. */
  readonly wasSignalled: boolean;
  /**
   * The task has read neither its signal, its guard nor its token, and has not called `setValue`. So none of these can
   * have made it stop early.
   */
  readonly isBlind: boolean;
  /** The attempt's lock is lost, or was not renewed in time and may be lost. */
  readonly isLockLost: boolean;
  /** The client began to close, or the job's own signal fired, before the task ended or became overdue. */
  readonly isStopping: boolean;
  /** The closing client has refused a call, such as one of `lock`. The task may have made it, and left out that work. */
  readonly wasCallRefused: boolean;
  /** The signal that the caller of `runOnce` has given has fired. The task may obey that without reading its own. */
  readonly isCancelledByCaller: boolean;
}

/** The one point in which `runOnce` and `defineJob` judge the same facts differently. */
export interface OutcomeRules {
  /**
   * Decides whether a blind task (see `Facts.isBlind`) counts as done if it returns after its signal has fired. Jobs
   * use `anySignal`: the reason does not matter, because their tasks are expected to learn of a stop through their
   * context. `runOnce` uses `lostLock`: the task is done only if the lock was lost, because the task is a closure of
   * its caller, and may have learnt of any other stop without reading its signal.
   */
  readonly blindTaskIsDoneAfter: 'anySignal' | 'lostLock';
}

export function outcomeOf(facts: Facts, rules: OutcomeRules): Ending['outcome'] {
  if (hasDoneAllWork(facts, rules)) return 'done';
  // A stopping process may also close resources that the task uses, so an error at that time does not count as a
  // failure.
  if (facts.isStopping || facts.wasCallRefused || facts.isCancelledByCaller) return 'interrupted';
  if (facts.isLockLost) return 'lost';
  return 'failed';
}

function hasDoneAllWork(facts: Facts, { blindTaskIsDoneAfter }: OutcomeRules): boolean {
  if (!facts.hasReturned) return false;
  if (facts.wasCallRefused) return false;
  if (!facts.wasSignalled) return true;
  // The task has returned after its signal fired, so it may have stopped early, unless it cannot have known of the
  // signal.
  if (!facts.isBlind || facts.isCancelledByCaller) return false;
  return blindTaskIsDoneAfter === 'anySignal' || facts.isLockLost;
}
