// Writes numbered words to a store, a ledger or registers, and checks that the cluster holds exactly the acknowledged ones.
// Each lane has its own sequence of words, so a lane whose home or writer is down does not hold up the others.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/kernel/testing';

/** @typedef {import('./words.mjs').Words} Words */
/** @typedef {import('./words.mjs').Counts} Counts */
/**
 * @typedef {object} Lane
 * @property {string} name
 * @property {number} count all words below this number were acknowledged
 * @property {Map<number, 'uncertain' | 'gone'>} undone the words that a restore or recovery may or must have lost
 * @property {unknown} [failure] why the lane's latest write failed, if it did
 */

/** The pause between two words, for all lanes together. */
const pauseMs = 50;

export class CheckingWriter {
  /** @type {Lane[]} */
  #lanes;
  #open;
  /** @type {{ words: Words, done: AbortController, writing: Promise<unknown> } | undefined} */
  #session;

  /** @param {() => Promise<Words>} open @param {string[]} lanes */
  constructor(open, lanes) {
    this.#open = open;
    this.#lanes = lanes.map((name) => ({ name, count: 0, undone: new Map() }));
  }

  /** The open client's calls. */
  get words() {
    return this.#session?.words ?? assert.fail('the writer has not started');
  }

  /** How many words of each lane are acknowledged now. @returns {Counts} */
  counts() {
    return new Map(this.#lanes.map(({ name, count }) => [name, count]));
  }

  /** Opens one client, which writes until `stop`. */
  async start() {
    const words = await this.#open();
    const done = new AbortController();
    const writing = Promise.all(this.#lanes.map((lane) => this.#write(words, lane, done.signal)));
    this.#session = { words, done, writing };
  }

  /** Closes the client, if one is open. The next client repeats any word that was left without an answer. */
  async stop() {
    const session = this.#session;
    if (!session) return;
    this.#session = undefined;
    session.done.abort();
    await session.words.close();
    await session.writing;
  }

  /**
   * Writes with a new client during a runbook and a little longer, and then checks all words at S1, S2 and S3.
   *
   * @param {() => Promise<void>} [runbook]
   */
  async checkAfter(runbook) {
    await this.start();
    try {
      await runbook?.();
      await this.progress();
      await this.checkAt(['S1', 'S2', 'S3']);
    } finally {
      await this.stop();
    }
  }

  /**
   * Waits for two more acknowledged words in each lane, because the first may have been sent before this call.
   *
   * @param {string[]} blocked the lanes that cannot be written now
   */
  async progress(blocked = []) {
    const open = this.#lanes.filter(({ name }) => !blocked.includes(name));
    const targets = open.map((lane) => ({ lane, target: lane.count + 2 }));
    for (const { lane, target } of targets) {
      const written = until(() => lane.count >= target, `the cluster takes writes in the lane ${lane.name}`);
      await written.catch((error) => assert.fail(`${error}\n${lane.failure}`));
    }
  }

  /** Checks the words that are acknowledged now at each of these servers, and returns their counts. @param {string[]} ids */
  async checkAt(ids) {
    const counts = this.counts();
    for (const id of ids) {
      const found = await this.words.read(id, counts);
      for (const { name, undone } of this.#lanes) {
        const count = counts.get(name) ?? 0;
        const expected = [...Array(count).keys()].filter((n) => !undone.has(n));
        const numbers = found.filter(({ lane, n }) => lane === name && n < count).map(({ n }) => n);
        const certain = numbers.filter((n) => undone.get(n) !== 'uncertain');
        assert.deepEqual(certain, expected, `${id} has [${certain}] in the lane ${name}, and not [${expected}]`);
      }
    }
    return counts;
  }

  /**
   * The cluster has gone back to a state between two counts, such as those around a backup.
   *
   * @param {{ began: Counts, ended: Counts }} state
   */
  goBackTo({ began, ended }) {
    for (const { name, count, undone } of this.#lanes) {
      const lastUncertain = ended.get(name) ?? 0;
      for (let n = began.get(name) ?? 0; n < count; n++) undone.set(n, n <= lastUncertain ? 'uncertain' : 'gone');
    }
  }

  /** @param {Words} words @param {Lane} lane @param {AbortSignal} signal */
  async #write(words, lane, signal) {
    while (!signal.aborted) {
      try {
        await words.write({ lane: lane.name, n: lane.count });
        lane.count++;
        lane.failure = undefined;
      } catch (error) {
        // A server is down, so the same word is tried again. `progress` notices if that never ends.
        lane.failure = error;
      }
      await sleep(pauseMs * this.#lanes.length);
    }
  }
}
