// Configuration that follows the store. Change it with: etcdctl put config/greeting hi
import { openKv } from '@synod/kv';

const kv = await openKv(JSON.parse(process.env.KV)); // the one line that says where the store is
await kv.compareAndSet('config/greeting', undefined, 'hello'); // a default, unless it is set

const config = {};
for await (const { key, entry, last } of kv.watch('config/', { prefix: true, initial: true })) {
  if (entry) config[key] = entry.value;
  else delete config[key];
  if (last) console.log(JSON.stringify(config)); // the changes of one transaction take effect together
}
