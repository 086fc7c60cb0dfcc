// A job that runs on one instance only. Start several: when the leader dies, the next one takes over.
import { setTimeout as sleep } from 'node:timers/promises';
import { openKv } from 'synod/kv';

// Synod installs no signal handlers. Add yours before it starts. With `on`, a second signal does not end the process.
const stopRequested = new Promise((resolve) => {
  process.on('SIGTERM', resolve);
  process.on('SIGINT', resolve);
});

const kv = await openKv(JSON.parse(process.env.KV)); // the one line that says where the store is

let isStopping = false;

async function runJobs({ signal, token }) {
  while (!isStopping) {
    signal.throwIfAborted(); // the leadership may have been lost
    console.log(`job run with the token ${token}`);
    await sleep(1000, undefined, { signal }); // stands for the work
  }
}

try {
  await Promise.race([stopRequested, kv.elect('cron', runJobs, { ttl: 3 })]);
} finally {
  isStopping = true;
  await kv.close({ graceMs: 10_000 }); // the current run finishes, and then the next instance takes over
}
