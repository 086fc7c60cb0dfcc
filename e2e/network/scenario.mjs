// `node scenario.mjs DIRECTORY`, inside the namespaces of `isolated`: three hosts each run a register server, a ledger server
// and a replica, with mutual TLS and names for addresses. Under light load they are partitioned, and then restarted one by
// one at new IP addresses. It prints each step, leaves logs and histories in DIRECTORY, and throws if a step fails.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { Hosts, nameOf } from './hosts.mjs';
import { ids, ledger, registers, replica } from './systems.mjs';

/** @typedef {import('./systems.mjs').System} System */

const stepLimitMs = 90_000;
/** Between two operations of one client. */
const pauseMs = 100;

const directory = process.argv[2] ?? '';
const hosts = new Hosts(directory);
const synod = fileURLToPath(new URL('../../bin/synod.js', import.meta.url));
execFileSync(process.execPath, [synod, 'certs', '--out', join(directory, 'certs'), ...ids, '--client', 'client']);

/** One process of one system, and the client that uses only this one. */
class Server {
  /** @type {{ began: number, error?: unknown }[]} */
  #operations = [];
  /** @type {Subprocess | undefined} */
  #process;
  #starts = 0;

  /** @param {System} system @param {string} id */
  constructor(system, id) {
    this.system = system;
    this.id = id;
  }

  get #logFile() {
    return join(directory, `${this.system.name}-${this.id}-${this.#starts}.log`);
  }

  /** What the current process has printed. */
  get log() {
    return readFileSync(this.#logFile, 'utf8');
  }

  get description() {
    return `${this.system.name} ${this.id} (last error: ${this.#operations.findLast(({ error }) => error)?.error})`;
  }

  start() {
    this.#starts++;
    const log = openSync(this.#logFile, 'a');
    const command = ['netns', 'exec', this.id, process.execPath, ...this.system.args(this.id)];
    this.#process = new Subprocess('ip', command, { stdio: ['ignore', log, log] });
    void this.#process.ended.then((reason) => assert.fail(`${this.description} ended with ${reason}`));
    closeSync(log);
  }

  async stop() {
    const exit = await this.#process?.kill('SIGTERM');
    assert.deepEqual(exit, { code: 0, signal: null }, `${this.description} ended with ${JSON.stringify(exit)}`);
  }

  /** Ends after a success, so that no transfer is left undecided. @param {AbortSignal} signal */
  async load(signal) {
    for (;;) {
      const began = performance.now();
      const error = await this.system.operate(this.id).then(
        () => undefined,
        (/** @type {unknown} */ error) => error,
      );
      this.#operations.push({ began, error });
      if (signal.aborted && !error) return;
      await sleep(pauseMs);
    }
  }

  /** Counts the finished operations that began after `time`. @param {number} time */
  since(time) {
    const operations = this.#operations.filter(({ began }) => began > time);
    const failed = operations.filter(({ error }) => error).length;
    return { failed, succeeded: operations.length - failed };
  }

  /** What a readiness probe finds. A replica has no admin address. */
  async isReady() {
    const { adminPort: port } = this.system;
    if (port === undefined) return true;
    const probe = get({
      host: nameOf(this.id),
      port,
      path: '/readyz',
      agent: false,
      signal: AbortSignal.timeout(2000),
    });
    const [response] = await once(
      probe.on('error', () => {}),
      'response',
    );
    return response.on('error', () => {}).resume().statusCode === 200;
  }
}

/** @type {(what: string, some: Server[], isSo: (server: Server) => boolean | Promise<boolean>) => Promise<void>} */
async function step(what, some, isSo) {
  const options = { timeoutMs: stepLimitMs, ignoreErrors: true };
  await Promise.all(some.map((server) => until(() => isSo(server), `${what}: ${server.description}`, options)));
  console.log(`${(performance.now() / 1000).toFixed(1)} s: ${what}`);
}

/** Waits for four more successes at each of these servers. @type {(what: string, some: Server[]) => Promise<void>} */
function progress(what, some) {
  const now = performance.now();
  return step(what, some, (server) => server.since(now).succeeded >= 4);
}

const bank = ledger(directory);
const servers = [registers(directory), replica(directory), bank].flatMap((system) =>
  ids.map((id) => new Server(system, id)),
);
const on = (/** @type {string} */ host) => servers.filter(({ id }) => id === host);
const beside = (/** @type {string} */ host) => servers.filter(({ id }) => id !== host);

for (const id of ids) hosts.add(id);
for (const server of servers) server.start();
await step('the servers run before their names resolve', servers, ({ log }) =>
  log.includes('the name does not resolve'),
);
hosts.publish();
const stopping = new AbortController();
const load = Promise.all(servers.map((server) => server.load(stopping.signal)));
await progress('the clusters have formed', servers);

for (const [host, direction] of /** @type {const} */ ([
  ['S1', 'both'],
  ['S2', 'inbound'],
])) {
  hosts.isolate(host, direction);
  // What was delivered just before the cut may still be processed.
  await progress(`the majority works without ${host}`, beside(host));
  const cut = performance.now();
  await step(`${host} fails its clients`, on(host), (server) => server.since(cut).failed > 0);
  for (const server of on(host)) assert.equal(server.since(cut).succeeded, 0, `${server.description} answered alone`);
  hosts.heal(host);
  await progress(`the partition of ${host} has healed`, servers);
}

for (const host of ids) {
  await Promise.all(on(host).map((server) => server.stop()));
  hosts.move(host);
  for (const server of on(host)) server.start();
  await progress(`the majority works while ${host} restarts`, beside(host));
  await step(`${host} runs, and its name is out of date`, on(host), ({ log }) => log.includes('serving on'));
  hosts.publish();
  await step(`${host} is ready at its new address`, on(host), (server) => server.isReady());
  await progress(`${host} serves again`, on(host));
}

stopping.abort();
await load;
await step(
  'the ledger holds every transfer once',
  servers.filter(({ system }) => system === bank),
  ({ id }) => bank.isBalanced(id),
);
await Promise.all(servers.map((server) => server.stop()));
process.exit(0);
