// Uses of the types of 0.6.0. This file is only compiled.
import { connect, type LedgerClient } from '@synod/client';
import { listRuns, openKv, type JobRun } from '@synod/kv';
import type { ReplicaStatus } from '@synod/replica';

// A monitor lists the runs of a job without becoming its worker.
const kv = await openKv({ dataDirectory: 'd', shared: true });
export const runs: JobRun[] = await listRuns(kv, 'invoices', { limit: 10, timeoutMs: 1_000 });

// A deploy waits until the server's own version is active.
export const isDeployed = (status: ReplicaStatus): boolean => status.ownVersion === status.version;

// A test replaces the calls that a service makes on the ledger.
const { ledger } = connect({ servers: ['localhost:7001'] });
export const double: Pick<LedgerClient, 'transfer' | 'statement'> = {
  transfer: (transfer, options) => ledger.transfer(transfer, options),
  statement: (account, options) => ledger.statement(account, options),
};
