// `node packet-loss.mjs DIRECTORY [CHECKOUT]`, inside the namespaces of `isolated`: a fifth of the packets between three
// key-value servers is lost for 160 s. Each server has a client that holds a lock, and one client writes. The script prints
// the number of lost locks, and the longest pause between two writes, as JSON.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/kernel/testing';
import { nameOf } from './hosts.mjs';
import { ids, load, ThreeHosts } from './three-hosts.mjs';

const lossMs = 160_000;
const writePauseMs = 100;

/** @type {typeof import('@synod/kv')} */
const { openKv } = await load('@synod/kv');
const { hosts } = new ThreeHosts({ command: 'synod-kv-server', flags: ['--client', '0.0.0.0:2379'] });
const endpoints = ids.map((id) => `${nameOf(id)}:2379`);
const writer = await openKv({ endpoints });
await until(() => writer.put('key', 'first'), 'the first write', { timeoutMs: 90_000, ignoreErrors: true });

const result = { lostLocks: 0, longestPauseMs: 0 };
/** The locks that have been held at least once. */
const held = new Set();

/** Holds a lock, and takes it again whenever it is lost. @param {number} first the endpoint to use first */
async function hold(first) {
  const kv = await openKv({ endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)] });
  for (;;) {
    const holding = kv.lock(`lock-${first}`, async ({ signal }) => {
      held.add(first);
      if (!signal.aborted) await once(signal, 'abort');
      result.lostLocks++;
    });
    await holding.catch(() => sleep(writePauseMs));
  }
}

let writtenAt = performance.now();

function notePause() {
  result.longestPauseMs = Math.max(result.longestPauseMs, Math.round(performance.now() - writtenAt));
  writtenAt = performance.now();
}

async function write() {
  for (;;) {
    // A failed write only lengthens the pause.
    await writer.put('key', 'next').then(notePause, () => {});
    await sleep(writePauseMs);
  }
}

for (const first of ids.keys()) void hold(first);
await until(() => held.size === ids.length, 'all locks are held', { timeoutMs: 90_000 });
writtenAt = performance.now();
void write();
for (const id of ids) hosts.lose(id, 20);
await sleep(lossMs);
notePause();
console.log(JSON.stringify(result));
process.exit(0);
