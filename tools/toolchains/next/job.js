import { openKv, runOnce } from 'synod/kv';

// Each route has its own copy of this module, and `next dev` loads it again after an edit.
function store() {
  globalThis.store ??= openKv({ dataDirectory: process.env.DATA, shared: true });
  return globalThis.store;
}

/** Runs the job for the `id` of the request's query, and responds with whether this call has run it. */
export async function respondWithJob(request) {
  const id = new URL(request.url).searchParams.get('id');
  const { ran } = await runOnce(await store(), `invoices-${id}`, () => {});
  return Response.json({ ran });
}
