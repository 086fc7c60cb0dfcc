// Uses of the types of 0.5.0. This file is only compiled.
import { connect, type StatementWarning } from '@synod/client';
import { defineJob, openKv, runOnce, type JobAttempt, type JobRun } from '@synod/kv';
import { startReplica } from '@synod/replica';

// The README's service: a job on a shared store, with the history of its runs.
const kv = await openKv({ dataDirectory: 'd', shared: true });
const invoices = defineJob(kv, 'invoices', ({ id, attempt }) => `${id} ${attempt}`, { attempts: 2, overlap: 'skip' });
const outcome = await invoices.run('2027-01-04', { timeoutMs: 1_000 });
export const sent: string | undefined = outcome.ran ? outcome.value : undefined;
export const runs: JobRun[] = await invoices.runs({ limit: 10 });
await runOnce(kv, 'migration', () => {}, { attempts: 3 });
await kv.backup('night.backup');

// Tables that cover every state of a run, every outcome of an attempt and every warning of a statement.
export const hasEnded: Record<JobRun['state'], boolean> = {
  waiting: false,
  running: false,
  stuck: false,
  done: true,
  failed: true,
  skipped: true,
};
export const usesUpAnAttempt: Record<JobAttempt['outcome'], boolean> = {
  running: false,
  stuck: false,
  done: false,
  failed: true,
  interrupted: false,
  lost: true,
};
export const isWorthARetry: Record<StatementWarning['code'], boolean> = {
  SYNOD_STATEMENT_INCOMPLETE: true,
  SYNOD_STATEMENT_NOT_FINAL: true,
  SYNOD_STATEMENT_UNCOMMITTED: true,
  SYNOD_STATEMENT_TIME_AHEAD: false,
  SYNOD_STATEMENT_UNDATED: false,
};

// A replica compares its state with those of its peers, and succeeds an earlier version.
const apply = (command: string): number => command.length;
const replica = await startReplica({
  cluster: 'c',
  id: 'S1',
  dataDirectory: 'd',
  servers: [{ id: 'S1', address: 'localhost:7001' }],
  version: 2,
  apply,
  digest: () => 'state',
  onDivergence: 'warn',
  earlierVersions: [{ version: 1, apply }],
});
export const length: number = await replica.submit('a', { sufficientVersion: 1 });

// A statement says whether it is final.
const { ledger } = connect({ servers: ['localhost:7001'] });
ledger.statement('alice', { onSummary: ({ final, uncommitted }) => console.log(final, uncommitted?.amount) });
