// Decides whether a caller that has left the queue without the lock queues again, and if not, which error it gets. In
// each table, the first row that applies decides.

/** The facts that decide whether a caller queues again, after its contender has failed to get the lock. */
export interface RequeueFacts {
  /** The time limit has passed, the caller's signal has fired, or the client closes. */
  readonly isOver: boolean;
  /** The contender's lease has ended or has missed its deadline, or its key is gone. */
  readonly isLeaseLost: boolean;
  /** An outage has made a request fail. */
  readonly isOutage: boolean;
  /**
   * The caller has given a `timeoutMs` above 0, and so waits through outages. Without one, an outage fails `lock` like
   * any other call.
   */
  readonly waitsThroughOutages: boolean;
  /**
   * A write has failed because the server embedded in this process was removed from its cluster. A server that uses the
   * option `discover` rejoins by itself (docs/operating/instances.md), so the caller can queue again.
   */
  readonly isCutOffByRemoval: boolean;
}

export type NextStep = 'queueAfterLoss' | 'queueAfterOutage' | 'giveUp';

/** The facts that decide which error a caller gets when it gives up on a lock. */
export interface GiveUpFacts {
  readonly isClientClosing: boolean;
  readonly isCancelled: boolean;
  /** The caller has given `timeoutMs: 0`, and has found the lock busy. */
  readonly isTurnedAway: boolean;
  readonly isOver: boolean;
  /** The lock was seen to be busy while the caller's latest contender waited for it. */
  readonly wasBlocked: boolean;
  /**
   * The store has confirmed that the contender has left, or the contender had no lease to revoke. Otherwise the client
   * may be cut off, and cannot claim that the lock is busy.
   */
  readonly isReachable: boolean;
  /** An outage has failed a request, and the lock was not seen to be busy afterwards. */
  readonly hasSeenOutage: boolean;
}

export type Refusal = 'closed' | 'cancelled' | 'busy' | 'outage' | 'unanswered' | 'failure';

type Table<Facts, Verdict> = readonly (readonly [applies: (facts: Facts) => boolean, verdict: Verdict])[];

const nextSteps: Table<RequeueFacts, NextStep> = [
  [({ isOver }) => isOver, 'giveUp'],
  [({ isLeaseLost }) => isLeaseLost, 'queueAfterLoss'],
  [({ isCutOffByRemoval }) => isCutOffByRemoval, 'queueAfterOutage'],
  [({ isOutage, waitsThroughOutages }) => isOutage && waitsThroughOutages, 'queueAfterOutage'],
];

const refusals: Table<GiveUpFacts, Refusal> = [
  [({ isClientClosing }) => isClientClosing, 'closed'],
  [({ isCancelled }) => isCancelled, 'cancelled'],
  [({ isTurnedAway }) => isTurnedAway, 'busy'],
  // The wait has ended before its time, by the failure of a request.
  [({ isOver }) => !isOver, 'failure'],
  // From here on the time limit has passed.
  [({ wasBlocked, isReachable }) => wasBlocked && isReachable, 'busy'],
  [({ hasSeenOutage }) => hasSeenOutage, 'outage'],
];

export function nextStepAfter(facts: RequeueFacts): NextStep {
  return verdictOf(nextSteps, facts) ?? 'giveUp';
}

export function refusalFor(facts: GiveUpFacts): Refusal {
  return verdictOf(refusals, facts) ?? 'unanswered';
}

function verdictOf<Facts, Verdict>(table: Table<Facts, Verdict>, facts: Facts): Verdict | undefined {
  const row = table.find(([applies]) => applies(facts));
  return row?.[1];
}
