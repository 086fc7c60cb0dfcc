// A write that takes effect only while the lock is held, however long this process is paused on the way.
import { openKv } from 'synod/kv';

const kv = await openKv(JSON.parse(process.env.KV)); // the one line that says where the store is

await kv.lock('invoices', async ({ token, guard }) => {
  const number = ((await kv.get('last-invoice'))?.json() ?? 0) + 1;
  // For another store, send `token` with the write, and let that store refuse a smaller one than it has seen.
  const { succeeded } = await kv.transaction({ if: [guard], then: [{ put: 'last-invoice', value: number }] });
  console.log(succeeded ? `invoice ${number}, with the token ${token}` : 'the lock was lost; nothing was written');
});
await kv.close();
