// A cluster of three ready-made servers, each on a host of its own, for the scenarios that follow a client.
// Such a scenario takes the arguments `DIRECTORY [CHECKOUT]`. With a built CHECKOUT, it tries that one's servers and client.
import assert from 'node:assert/strict';
import { openSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Subprocess } from '@synod/server/internal/subprocess';
import { repository } from '../../tools/build/shipped.mjs';
import { Hosts, nameOf } from './hosts.mjs';

export const ids = ['S1', 'S2', 'S3'];
const directory = process.argv[2] ?? '';
const checkout = process.argv[3] ?? repository;

/** Imports a package of the checkout. @param {string} name */
export function load(name) {
  const path = createRequire(join(checkout, 'package.json')).resolve(name);
  return import(pathToFileURL(path).href);
}

/** The file of a command of the checkout. @param {string} command */
export const programOf = (command) => join(checkout, 'bin', `${command}.js`);

export class ThreeHosts {
  hosts = new Hosts(directory);
  servers = ids.map((id) => ({ id, address: `${nameOf(id)}:7001` }));
  config = join(directory, 'cluster.yaml');
  /** @type {Map<string, Subprocess>} */
  #processes = new Map();
  #command;
  #flags;

  /**
   * Starts the servers.
   *
   * @param {{ command: string, content?: object, flags?: string[] }} system `content` is added to `cluster.yaml`.
   */
  constructor({ command, content = {}, flags = [] }) {
    this.#command = command;
    this.#flags = flags;
    writeFileSync(this.config, JSON.stringify({ cluster: 'test', servers: this.servers, ...content }));
    for (const id of ids) this.hosts.add(id);
    this.hosts.publish();
    for (const id of ids) this.start(id);
  }

  /** @param {string} id */
  start(id) {
    const log = openSync(join(directory, `${id}.log`), 'a');
    const own = ['--config', this.config, '--id', id, '--data', join(directory, id), '--listen', '0.0.0.0:7001'];
    const command = ['netns', 'exec', id, process.execPath, programOf(this.#command), ...own, ...this.#flags];
    const server = new Subprocess('ip', command, { stdio: ['ignore', log, log] });
    void server.ended.then((reason) => assert.fail(`${id} ended with ${reason}`));
    this.#processes.set(id, server);
  }

  /** @param {string} id */
  async stop(id) {
    assert.deepEqual(await this.#processes.get(id)?.kill('SIGTERM'), { code: 0, signal: null });
  }
}

/**
 * Makes a payment from the account of a server. Resolves to the error, if it fails.
 *
 * @param {import('@synod/client').SynodClient} client
 * @param {string} from
 * @returns {Promise<unknown>}
 */
export function errorOfPayment(client, from) {
  const transfer = { from, to: from === 'S3' ? 'S1' : 'S3', amount: 1n };
  return client.ledger.transfer(transfer, { timeoutMs: 2000 }).then(
    () => undefined,
    (/** @type {unknown} */ error) => error,
  );
}
