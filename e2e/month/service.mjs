// The README's service on a clock that skips to the next minute after each run: `service.mjs FIRST END close|kill`.
// It serves the minutes from FIRST up to END in the working directory, and then closes its store or is killed.
import { appendFileSync } from 'node:fs';
import process from 'node:process';
import { realTime } from '@synod/kernel/internal/real-time';
import { defineJob, openKv } from '@synod/kv';

const minuteMs = 60_000;
const first = Number(process.argv[2]);
const end = Number(process.argv[3]);
const isKilled = process.argv[4] === 'kill';

// The store takes all its time from these two. The time of day goes on where the last process has left it.
const { now, wall } = realTime;
let skippedMs = 0;
realTime.now = () => now() + skippedMs;
realTime.wall = () => wall() + first * minuteMs + skippedMs;

const kv = await openKv({ dataDirectory: 'data', shared: true });
const invoices = defineJob(kv, 'invoices', ({ id }) => appendFileSync('sent.txt', `${id}\n`));

// A scheduler may fire again after a restart.
if (first > 0) await invoices.run(`minute-${first - 1}`);
for (let minute = first; minute < end; minute++) {
  await invoices.run(`minute-${minute}`);
  // In a real minute, the worker has long released its lock before the next tick.
  await untilLockIsFree();
  skippedMs += minuteMs;
}
if (isKilled) process.kill(process.pid, 'SIGKILL');
await kv.close();

async function untilLockIsFree() {
  for (;;) {
    const holders = await kv.list('run-once/job-lock/', { keysOnly: true });
    if (holders.length === 0) return;
  }
}
