// A job that runs on one instance only. Start several: when the leader dies, the next one takes over.
import { setTimeout as sleep } from 'node:timers/promises';
import { openKv } from '@synod/kv';

const kv = await openKv(JSON.parse(process.env.KV)); // the one line that says where the store is

async function runJobs({ signal, token }) {
  for (;;) {
    signal.throwIfAborted(); // the leadership may have been lost
    console.log(`job run with the token ${token}`);
    await sleep(1000, undefined, { signal });
  }
}
await kv.elect('cron', runJobs, { ttl: 3 });
