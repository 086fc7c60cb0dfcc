// Uses of the types of 0.14.0. This file is only compiled.
import { defineJob, openKv, SynodError } from '@synod/kv';

const kv = await openKv({ memory: true });
const invoices = defineJob(kv, 'invoices', ({ id }) => id);

/** Whether the run is stored, so that a worker will take it even if this call has failed. */
export async function queue(id: string): Promise<boolean> {
  try {
    await invoices.run(id, { signal: AbortSignal.timeout(1000) });
    return true;
  } catch (error) {
    return error instanceof SynodError && error.queued === true;
  }
}
