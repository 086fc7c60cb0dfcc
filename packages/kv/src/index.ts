/**
 * Locks, elections and a key-value store with one API: embedded, on Synod's servers, or on etcd. Begin with {@link openKv}.
 *
 * @packageDocumentation
 */

export { SynodError, type ErrorCode } from '@synod/kernel';
export type { CallOptions, Logger } from '@synod/replica';
export type {
  CloseOptions,
  Condition,
  DeleteOptions,
  EmbeddedKv,
  Entry,
  FullKv,
  Held,
  Holding,
  Key,
  Kv,
  KvInstance,
  Lease,
  LeaseOptions,
  ListOptions,
  LockOptions,
  Operation,
  PutOptions,
  ReadOptions,
  Registration,
  RunOnceOptions,
  RunOnceResult,
  Transaction,
  TransactionResult,
  UpdateOptions,
  Value,
  WatchEvent,
  WatchOptions,
} from './protocol/api.js';
export { defineJob } from './define-job.js';
export type { Job, JobAttempt, JobContext, JobOptions, JobRun, JobRunsOptions, ScheduleOptions } from './jobs/api.js';
export { listRuns } from './list-runs.js';
export { openKv } from './open-kv.js';
export type {
  AloneOptions,
  ClientCertificates,
  EmbeddedOptions,
  KvInstanceOptions,
  MemoryOptions,
  RemoteOptions,
  SharedOptions,
} from './protocol/options.js';
export { runOnce } from './run-once.js';
export { scheduleJob } from './schedule-job.js';
