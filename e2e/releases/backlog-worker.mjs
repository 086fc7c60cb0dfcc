// A worker that keeps a backlog of runs on a shared store, until it is killed. It appends what it does to a journal.
//   node backlog-worker.mjs CHECKOUT DIRECTORY
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as endOfTurn } from 'node:timers/promises';
import { load } from '../../tools/compatibility/cluster.mjs';

const [checkout = '', directory = ''] = process.argv.slice(2);
const callers = 8;

/** @param {{ event: 'start' | 'end' | 'done', id: string, token?: number }} entry */
function record(entry) {
  appendFileSync(join(directory, 'journal'), `${JSON.stringify({ ...entry, pid: process.pid })}\n`);
}

/** @param {{ id: string, token: number }} context */
async function task({ id, token }) {
  record({ event: 'start', id, token });
  await endOfTurn();
  record({ event: 'end', id, token });
}

/** @type {typeof import('@synod/kv')} */
const { defineJob, openKv } = await load(checkout, 'kv');
const kv = await openKv({ dataDirectory: join(directory, 'data'), shared: true });
const job = defineJob(kv, 'mail', task, { ttl: 5, attempts: 100, pauseMs: 0 });

// Every worker asks for the same ids, so it first passes those that are done.
let count = 0;
async function callForever() {
  for (;;) {
    count++;
    const id = `run-${count}`;
    await job.run(id);
    record({ event: 'done', id });
  }
}
await Promise.all(Array.from({ length: callers }, callForever));
