// Configuration that follows the store. Change it with: etcdctl put config/greeting hi
import { openKv } from 'synod/kv';

// Synod installs no signal handlers. Add yours before it starts. With `on`, a second signal does not end the process.
const stopRequested = new Promise((resolve) => {
  process.on('SIGTERM', resolve);
  process.on('SIGINT', resolve);
});

const kv = await openKv(JSON.parse(process.env.KV)); // the one line that says where the store is

const config = {};
async function followConfig() {
  await kv.compareAndSet('config/greeting', undefined, 'hello'); // a default, unless it is set
  for await (const { key, entry, last } of kv.watch('config/', { prefix: true, initial: true })) {
    if (entry) config[key] = entry.value;
    else delete config[key];
    if (last) console.log(JSON.stringify(config)); // the changes of one transaction take effect together
  }
}

try {
  await Promise.race([stopRequested, followConfig()]);
} finally {
  await kv.close();
}
