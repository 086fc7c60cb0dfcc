// A worker of `StoreWorkers`, as a process or as a thread. It does what its parent asks, with the store of one checkout.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parentPort, Worker } from 'node:worker_threads';

const checkout = String(process.argv[2]);
const load = (/** @type {string} */ file) => import(pathToFileURL(join(checkout, 'packages', file)).href);
const { defineJob, openKv } = await load('kv/dist/index.js');

const send = (/** @type {object} */ message) =>
  parentPort ? parentPort.postMessage(message) : process.send?.(message);
/** Leaves out what a busy machine causes. */
function reportTrouble(/** @type {string} */ text, /** @type {{ kind?: string } | undefined} */ fields) {
  const isAboutSpeed = fields?.kind === 'disk-slow' || fields?.kind === 'event-loop-blocked';
  if (!isAboutSpeed) send({ event: 'logged', text });
}
const logger = {
  debug() {},
  info(/** @type {unknown[]} */ ...entry) {
    if (JSON.stringify(entry).includes('runs the store for all')) send({ event: 'owns' });
  },
  warn: reportTrouble,
  error: reportTrouble,
};
process.on('warning', (warning) => send({ event: 'warned', text: Reflect.get(warning, 'code') }));

/** @type {any[]} */
const stores = [];
/** The job of the first store, once it has been run. */
let job;
/** @type {Worker[]} */
const threads = [];

/** @type {Record<string, (argument: any) => Promise<unknown>>} */
const requests = {
  async load() {},
  async open(options) {
    stores.push(await openKv({ ...options, logger }));
  },
  async close() {
    job = undefined;
    for (const kv of stores.splice(0)) await kv.close();
  },
  /** A read is repeated until some process serves the store, while a write to a dying owner may fail. */
  async runJob(id) {
    await stores[0].revision();
    job ??= defineJob(stores[0], 'job', () => {});
    return (await job.run(id)).ran;
  },
  copy: ({ from, to }) => cp(from, to, { recursive: true, filter: (path) => !/shared.(socket|frames)$/.test(path) }),
  async isLocked(directory) {
    return (await load('storage/dist/index.js')).isLocked(directory);
  },
  /** Resolves to the message of the error, if there is one. */
  openInThread(options) {
    const thread = new Worker(new URL(import.meta.url), { argv: [checkout] });
    threads.push(thread);
    thread.postMessage({ id: 0, name: 'open', argument: options });
    return new Promise((resolve) => {
      thread.on('message', (message) => (message.event ? send(message) : resolve(message.error)));
    });
  },
  /** Forks while it holds the locks, closes its stores, and lets the child open one. Resolves to the child's error, if any. */
  async handOverToChild(options) {
    const child = fork(new URL(import.meta.url), [checkout]);
    await requests['close']?.(undefined);
    child.send({ id: 0, name: 'open', argument: options });
    const error = await new Promise((resolve) => {
      child.on('message', (/** @type {any} */ message) => (message.event ? send(message) : resolve(message.error)));
    });
    child.kill('SIGKILL');
    await once(child, 'exit');
    return error;
  },
  async terminateThreads() {
    await Promise.all(threads.splice(0).map((thread) => thread.terminate()));
  },
};

(parentPort ?? process).on('message', (/** @type {any} */ { id, name, argument }) => {
  requests[name]?.(argument).then(
    (result) => send({ id, result }),
    (error) => send({ id, error: error.message }),
  );
});
