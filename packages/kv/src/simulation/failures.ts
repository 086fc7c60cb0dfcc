// Which failures of a call the injected faults explain, and how often a range of seeds may need each explanation.
import { SynodError } from '@synod/kernel';
import type { Ceiling } from '@synod/simulator/internal/excuses';
import { hasCode, isTransient } from '../protocol/errors.js';
import type { Cause } from './disturbances.js';
import { longTtl, type KvOperation } from './operations.js';

export type Excuse =
  | Cause
  | 'the end of its process'
  | 'a server that is no member'
  | 'a short time limit'
  | 'another contender'
  | 'an intruder'
  | 'a lease that has run out'
  | 'a watch behind a compaction'
  | 'a wrong clock'
  | 'a lock that is lost before its task begins'
  | 'an attempt under a fault'
  | 'an embedded client without a server'
  | 'a lease that its client could not revoke';

/**
 * How often each excuse for a failure may be used. Each ceiling is up to twice what seeds need on average, and more for
 * rare ones, so that chance does not fail a hundred seeds.
 */
export const ceilings: Readonly<Record<Excuse, Ceiling>> = {
  // A few seeds need over a hundred of these, and most need fewer than five.
  'a fault of the client': { atMost: 0.018, per: 'operation', oneSeedIn: 5 },
  'a fault of the servers': { atMost: 0.018, per: 'operation' },
  'a change of members': { atMost: 0.004, per: 'operation' },
  'a congested link': { atMost: 0.04, per: 'operation' },
  'the end of its process': { atMost: 0.008, per: 'operation' },
  'a server that is no member': { atMost: 0.022, per: 'operation' },
  'a short time limit': { atMost: 0.27, per: ['released'] },
  'another contender': { atMost: 0.16, per: ['released'] },
  'an intruder': { atMost: 0.05, per: ['released'] },
  'a lease that has run out': { atMost: 0.1, per: ['moved'] },
  'a watch behind a compaction': { atMost: 0.55, per: 'seed' },
  'a wrong clock': { atMost: 0.008, per: ['held', 'shared', 'expired'] },
  'a lock that is lost before its task begins': { atMost: 0.006, per: ['held', 'shared'] },
  'an attempt under a fault': { atMost: 0.06, per: ['job done'] },
  'an embedded client without a server': { atMost: 0.002, per: 'operation' },
  'a lease that its client could not revoke': { atMost: 4.5, per: 'seed' },
};

/**
 * A lock whose `timeoutMs` is above 0 and at most this may time out without any fault, because of a slow network and
 * slow disks.
 */
const shortLimitMs = 500;
/** The error codes with which a server may end. Its embedded client's calls then fail with the same code. */
const endsOfServer = ['removed', 'replaced', 'disk_lost'] as const;

/** The facts about a failed call that decide whether an injected fault explains the failure. */
export interface FailureFacts {
  readonly isEmbedded: boolean;
  readonly isAlive: boolean;
  /** The fault that may have kept the client from the store during the call, if any. */
  readonly outage: Excuse | undefined;
  /** Whether another key was in the queue of the call's lock. */
  readonly wasContended: boolean;
  /** Whether somebody else has tried to write or delete the call's lock key, or to revoke its lease. */
  readonly wasIntruded: boolean;
}

/** Returns the excuse that allows a call to end with this error, or undefined if the error is a violation. */
export function excuseFor(operation: KvOperation, error: Error, facts: FailureFacts): Excuse | undefined {
  const { isEmbedded, isAlive, outage, wasContended, wasIntruded } = facts;
  const hasServerEnded = isEmbedded && endsOfServer.some((code) => hasCode(error, code));
  if (!isAlive || hasServerEnded) return 'the end of its process';
  // Nothing else excuses `elect`, which must outlast every outage, and campaign again after a loss.
  if (operation.type === 'elect') return undefined;

  const limitMs = 'waitMs' in operation ? operation.waitMs : -1;
  // Look at the cause too: if `runOnce` has run its task and cannot get the lock back to record that, it wraps the
  // `busy` error.
  const isBusy = [error, error.cause].some((each) => each instanceof SynodError && 'busy' in each);
  if (isBusy) return limitMs >= 0 && wasContended ? 'another contender' : undefined;

  // An outage excuses only the loss of a short lease. No simulated outage lasts as long as `longTtl`.
  const leaseOutage = 'ttl' in operation && operation.ttl < longTtl ? outage : undefined;
  if (hasCode(error, 'lock_lost')) return wasIntruded ? 'an intruder' : leaseOutage;
  if (hasCode(error, 'unknown_lease')) return leaseOutage;

  if (!isTransient(error)) return undefined;
  // No outage excuses a watch with `fromRevision`, which needs no answer before it begins, and must always resume.
  if (operation.type === 'watch') return undefined;
  const isImpatient = limitMs > 0 && limitMs <= shortLimitMs;
  return isImpatient ? 'a short time limit' : outage;
}
