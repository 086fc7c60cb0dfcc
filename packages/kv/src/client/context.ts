import type { KvClock } from '../common/clock.js';
import type { Backend } from '../protocol/protocol.js';
import type { Cleanups } from '../protocol/cleanups.js';
import type { OwnValues } from './leases/own-value.js';
import type { Thrown, WarningKind } from '../protocol/reporter.js';
import type { RunningAttempts } from './locks/running-attempts.js';
import type { RunningTasks } from './locks/running-tasks.js';
import type { SpareLeases } from './leases/spare-leases.js';
import type { TtlLeases } from '../updates/ttl-leases.js';
import type { LockQueues } from './locks/waiters.js';
import type { OutageWarner } from './outage-warner.js';

/** The services and signals that all parts of one client share. */
export interface ClientContext {
  readonly backend: Backend;
  readonly clock: KvClock;
  readonly cleanups: Cleanups;
  readonly waits: OutageWarner;
  readonly queues: LockQueues;
  readonly spareLeases: SpareLeases;
  readonly ownValues: OwnValues;
  readonly tasks: RunningTasks;
  readonly attempts: RunningAttempts;
  /**
   * Sends a warning to the user's logger, or emits it as a process warning. A client without a `Reporter` drops the
   * warning. Never throws.
   */
  readonly warn: (kind: WarningKind, message: string, thrown?: Thrown) => void;
  /** `synod kv jobs` with these arguments for this store, in backticks. Undefined if that command cannot reach the store. */
  readonly jobsCommand: (...args: string[]) => string | undefined;
  /**
   * Fires when `close` is called or the embedded server ends, and in a job's context also by the job's signal. No
   * run of a job begins afterwards; for locks and elections, see `attempts.locksEnd`.
   */
  readonly draining: AbortSignal;
  /** Fires when the client closes, after the grace period of its tasks, or when the embedded server ends. */
  readonly closing: AbortSignal;
}

/** The parts of a client that `runOnce` and `defineJob` need beyond its public methods. */
export interface ClientParts {
  readonly context: ClientContext;
  readonly ttls: TtlLeases;
}
