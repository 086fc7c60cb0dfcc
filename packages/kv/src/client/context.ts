import type { KvClock } from '../clock.js';
import type { Backend } from '../protocol.js';
import type { Cleanups } from './cleanups.js';
import type { OwnValues } from './leases/own-value.js';
import type { WarningKind } from './reporter.js';
import type { RunningTasks } from './locks/running-tasks.js';
import type { SpareLeases } from './leases/spare-leases.js';
import type { LockQueues } from './locks/waiters.js';
import type { OutageWarner } from './outage-warner.js';

/** What the parts of a client share. */
export interface ClientContext {
  readonly backend: Backend;
  readonly clock: KvClock;
  readonly cleanups: Cleanups;
  readonly waits: OutageWarner;
  readonly queues: LockQueues;
  readonly spareLeases: SpareLeases;
  readonly ownValues: OwnValues;
  readonly tasks: RunningTasks;
  /** Never throws. */
  readonly warn: (kind: WarningKind, message: string) => void;
  /** Fires when `close` is called. No task begins afterwards. */
  readonly draining: AbortSignal;
  /** Fires when the client closes, which is after the grace period of its tasks. */
  readonly closing: AbortSignal;
}
