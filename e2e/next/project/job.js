import { defineJob, openKv } from 'synod/kv';

async function defineInvoices() {
  const kv = await openKv({ dataDirectory: process.env.DATA, shared: true });
  return defineJob(kv, 'invoices', () => {});
}

/** Runs the job for the `id` of the request's query, and responds with whether this call has run it. */
export async function respondWithJob(request) {
  // Each route has its own copy of this module, and `next dev` loads it again after an edit.
  globalThis.invoices ??= defineInvoices();
  const invoices = await globalThis.invoices;
  const { ran } = await invoices.run(new URL(request.url).searchParams.get('id'));
  return Response.json({ ran });
}
