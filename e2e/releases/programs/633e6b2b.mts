// Uses of the types of 0.10.0. This file is only compiled.
import { defineJob, openKv, type FullKv, type JobContext, type JobRun } from '@synod/kv';

// The processes of one host share a store, and one of them runs the job.
const kv: FullKv = await openKv({ dataDirectory: 'd', shared: true });

async function sendInvoices({ id, signal }: JobContext): Promise<number> {
  signal.throwIfAborted();
  return kv.increment(`invoices/${id}`, 1);
}

const invoices = defineJob(kv, 'invoices', sendInvoices);
const outcome = await invoices.run('2027-01-01T06:00:00Z');
export const hasRun: boolean = outcome.ran;
export const runs: readonly JobRun[] = await invoices.runs();
await kv.close();
