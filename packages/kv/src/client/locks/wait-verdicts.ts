// What follows when a contender has left the queue without the lock. In each table, the first row that applies decides.

/** What is known as the contender leaves. */
export interface Departure {
  /** The time limit has passed, the caller's signal has fired, or the client closes. */
  readonly isOver: boolean;
  /** The contender's lease has ended. */
  readonly isLeaseLost: boolean;
  /** An outage has made a request fail. */
  readonly isOutage: boolean;
  /** The caller has given a time limit above 0. Without any, an outage fails the call, as it does every other. */
  readonly hasPatience: boolean;
  /** The embedded server was removed while a write was in flight. An instance joins afresh, so the wait can go on. */
  readonly isCutOffByRemoval: boolean;
}

export type NextStep = 'queueAfterLoss' | 'queueAfterOutage' | 'giveUp';

/** What is known once a caller that gives up has released its contender. */
export interface Surrender {
  readonly isClientClosing: boolean;
  readonly isCancelled: boolean;
  /** The caller would not wait, and has found another contender ahead. */
  readonly isTurnedAway: boolean;
  readonly isOver: boolean;
  /** Another contender was seen ahead of it. */
  readonly wasBlocked: boolean;
  /** The store has confirmed the release. Otherwise the lock may have been free for long. */
  readonly isReachable: boolean;
  /** An outage has failed a request, and the lock was not seen to be busy afterwards. */
  readonly hasSeenOutage: boolean;
}

export type Refusal = 'closed' | 'cancelled' | 'busy' | 'outage' | 'unanswered' | 'failure';

type Table<Facts, Verdict> = readonly (readonly [applies: (facts: Facts) => boolean, verdict: Verdict])[];

const nextSteps: Table<Departure, NextStep> = [
  [({ isOver }) => isOver, 'giveUp'],
  [({ isLeaseLost }) => isLeaseLost, 'queueAfterLoss'],
  [({ isCutOffByRemoval }) => isCutOffByRemoval, 'queueAfterOutage'],
  [({ isOutage, hasPatience }) => isOutage && hasPatience, 'queueAfterOutage'],
];

const refusals: Table<Surrender, Refusal> = [
  [({ isClientClosing }) => isClientClosing, 'closed'],
  [({ isCancelled }) => isCancelled, 'cancelled'],
  [({ isTurnedAway }) => isTurnedAway, 'busy'],
  // The wait has ended before its time, by the failure of a request.
  [({ isOver }) => !isOver, 'failure'],
  // From here on the time limit has passed.
  [({ wasBlocked, isReachable }) => wasBlocked && isReachable, 'busy'],
  [({ hasSeenOutage }) => hasSeenOutage, 'outage'],
];

export function nextStepAfter(departure: Departure): NextStep {
  return verdictOf(nextSteps, departure) ?? 'giveUp';
}

export function refusalFor(surrender: Surrender): Refusal {
  return verdictOf(refusals, surrender) ?? 'unanswered';
}

function verdictOf<Facts, Verdict>(table: Table<Facts, Verdict>, facts: Facts): Verdict | undefined {
  const row = table.find(([applies]) => applies(facts));
  return row?.[1];
}
