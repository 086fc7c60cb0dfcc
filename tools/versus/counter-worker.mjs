// One worker of counters.mjs. It says when it is ready, and answers each message of times with the figures of that run.
import { Redis } from 'ioredis';
import { closedLoop } from './closed-loop.mjs';

const { work, keys, inFlight, directory, kvUrl, redisPort } = JSON.parse(process.argv[2] ?? '');

/** @returns {Promise<(key: string) => Promise<unknown>>} */
async function connect() {
  if (redisPort) {
    const redis = new Redis(redisPort, '127.0.0.1');
    return (key) => redis.incr(key);
  }
  /** @type {typeof import('@synod/kv')} */
  const { openKv } = await import(kvUrl);
  const kv = await openKv({ dataDirectory: directory, shared: true });
  return work === 'put' ? (key) => kv.put(key, '1000') : (key) => kv.increment(key);
}

const write = await connect();
const writeOne = async () => {
  await write(`counter/${Math.floor(Math.random() * keys)}`);
  return 1;
};
process.on('message', (/** @type {{ warmUp: number, seconds: number }} */ times) => {
  void closedLoop(writeOne, { inFlight, ...times }).then((figures) => process.send?.(figures));
});
process.send?.('ready');
