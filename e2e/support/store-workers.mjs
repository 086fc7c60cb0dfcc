// Processes of several kinds that share one store, and the checks that every mix of them must pass.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';

/** @typedef {{ checkout: string, execArgv: string[], env?: Record<string, string> }} Kind */

/** @type {Kind} */
export const withAddon = { checkout: repository, execArgv: [] };
/** @type {Kind} */
export const withoutAddon = {
  checkout: repository,
  execArgv: ['--require', join(repository, 'e2e/support/like-alpine.cjs')],
};

class StoreWorker {
  /** How often it has become the owner, in any of its threads. */
  takeovers = 0;
  /** @type {string[]} the warnings and errors in its log */
  logged = [];
  /** @type {string[]} the codes of its process warnings */
  warned = [];
  #child;
  #exited;
  #lastId = 0;
  /** @type {Map<number, (answer: { result?: unknown, error?: string }) => void>} */
  #waiting = new Map();

  /** @param {Kind} kind */
  constructor({ checkout, execArgv, env }) {
    const program = join(repository, 'e2e/support/store-worker.mjs');
    this.#child = fork(program, [checkout], {
      execArgv: [...execArgv, '--no-warnings'],
      env: { ...process.env, ...env },
    });
    this.#exited = once(this.#child, 'exit');
    this.#child.on('message', (/** @type {any} */ message) => {
      if (message.event === 'owns') this.takeovers++;
      else if (message.event === 'logged') this.logged.push(message.text);
      else if (message.event === 'warned') this.warned.push(message.text);
      else this.#waiting.get(message.id)?.(message);
    });
  }

  /**
   * @param {string} name one of the requests of store-worker.mjs
   * @param {unknown} [argument]
   * @returns {Promise<unknown>}
   */
  ask(name, argument) {
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, ({ result, error }) => (error === undefined ? resolve(result) : reject(new Error(error))));
      this.#child.send({ id, name, argument });
    });
  }

  /** @param {NodeJS.Signals} name */
  signal(name) {
    this.#child.kill(name);
  }

  async kill() {
    this.signal('SIGKILL');
    await this.#exited;
  }
}

/** Gives each test of a file a new data directory, and kills the workers that it has started. */
export function useWorkers() {
  /** @type {StoreWorker[]} */
  const started = [];
  const place = {
    root: '',
    dataDirectory: '',
    /** Starts a worker that has opened nothing yet. */
    async start(/** @type {Kind} */ kind) {
      const worker = new StoreWorker(kind);
      started.push(worker);
      await worker.ask('load');
      return worker;
    },
    /** Starts a worker that shares the store. */
    async open(/** @type {Kind} */ kind) {
      const worker = await place.start(kind);
      await worker.ask('open', place.shared());
      return worker;
    },
    shared: () => ({ dataDirectory: place.dataDirectory, shared: true }),
  };
  beforeEach(() => {
    place.root = mkdtempSync(join(tmpdir(), 'synod-workers-'));
    place.dataDirectory = join(place.root, 'data');
  });
  afterEach(async () => {
    await Promise.all(started.splice(0).map((worker) => worker.kill()));
    rmSync(place.root, { recursive: true });
  });
  return place;
}

/**
 * Declares the tests of a store that workers of two kinds share.
 *
 * @param {ReturnType<typeof useWorkers>} place
 * @param {() => [first: Kind, second: Kind]} kinds
 */
export function testSharing(place, kinds) {
  test('a standby takes over from a killed owner, and hands the store back when it closes', async () => {
    const [first, second] = kinds();
    const owner = await place.open(first);
    const standby = await place.open(second);
    expect(await standby.ask('runJob', 'a')).toBe(true);
    expect(await owner.ask('runJob', 'a')).toBe(false);
    expect([owner.takeovers, standby.takeovers]).toEqual([1, 0]);
    await owner.kill();
    expect(await standby.ask('runJob', 'a')).toBe(false);
    const restarted = await place.open(first);
    expect(await restarted.ask('runJob', 'b')).toBe(true);
    expect([standby.takeovers, restarted.takeovers]).toEqual([1, 0]);
    await standby.ask('close');
    expect(await restarted.ask('runJob', 'b')).toBe(false);
    expect([...owner.logged, ...standby.logged, ...restarted.logged]).toEqual([]);
  }, 120_000);

  test('a frozen owner keeps its lock and its socket', async () => {
    const [first, second] = kinds();
    const owner = await place.open(first);
    const socketInode = () => statSync(join(place.dataDirectory, 'shared', 'socket')).ino;
    const before = socketInode();
    owner.signal('SIGSTOP');
    const standby = await place.open(second);
    for (const folder of ['shared', 'store']) {
      expect(await standby.ask('isLocked', join(place.dataDirectory, folder))).toBe(true);
    }
    owner.signal('SIGCONT');
    expect(await standby.ask('runJob', 'a')).toBe(true);
    expect([standby.takeovers, socketInode()]).toEqual([0, before]);
  }, 120_000);

  test('workers that race for a new directory, and then for each takeover, have one owner at a time', async () => {
    const workers = await Promise.all([...kinds(), ...kinds()].map((kind) => place.start(kind)));
    await Promise.all(workers.map((worker) => worker.ask('open', place.shared())));
    for (let living = workers; living.length > 0;) {
      const id = String(living.length);
      const ran = await Promise.all(living.map((worker) => worker.ask('runJob', id)));
      expect(ran.filter(Boolean)).toHaveLength(1);
      const owner = await until(() => living.find(({ takeovers }) => takeovers > 0));
      expect(await owner.ask('runJob', String(workers.length))).toBe(false);
      living = living.filter((worker) => worker !== owner);
      expect(living.map(({ takeovers }) => takeovers)).not.toContain(1);
      await owner.kill();
    }
    expect(workers.flatMap(({ logged }) => logged)).toEqual([]);
  }, 120_000);

  test('a store that is not shared refuses a second process, and names the option', async () => {
    const [first, second] = await Promise.all(kinds().map((kind) => place.start(kind)));
    const options = { dataDirectory: place.dataDirectory };
    await first?.ask('open', options);
    await expect(second?.ask('open', options)).rejects.toThrow(/is locked.*`shared: true`/);
  }, 120_000);
}
