// Uses of the types of 0.11.0. This file is only compiled.
import { defineJob, openKv, type FullKv, type JobContext } from '@synod/kv';

const kv: FullKv = await openKv({ dataDirectory: 'd' });

// A watch clears a cache until the program stops.
const cache = new Map<string, string>();
const stopping = new AbortController();

async function clearChangedPrices(): Promise<void> {
  for await (const { key } of kv.watch('prices/', { prefix: true, signal: stopping.signal })) cache.delete(key);
}

const clearing = clearChangedPrices();

// Several runs of one job form a backlog.
function sendMail({ id, token, signal }: JobContext): string {
  signal.throwIfAborted();
  return `${id} was sent with the token ${token}`;
}

const mail = defineJob(kv, 'mail', sendMail);
const outcomes = await Promise.all(['alice', 'bob'].map((id) => mail.run(id)));
export const haveAllRun: boolean = outcomes.every(({ ran }) => ran);

stopping.abort();
await clearing;
await kv.close({ graceMs: 5000 });
