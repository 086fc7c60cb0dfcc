// Writes numbered words to a store, a ledger or registers, and checks that the cluster holds exactly the acknowledged ones.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@synod/client';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { collect } from '../../tools/compatibility/systems.mjs';

/** @typedef {{ peers: string[], clients: string[], tls: () => { ca: Buffer, cert: Buffer, key: Buffer } }} Access */
/**
 * @typedef {object} Words
 * @property {(n: number) => Promise<unknown>} write is safe to repeat
 * @property {(server: number, count: number) => Promise<number[]>} read those below `count` that a server (from 0) finds
 * @property {() => unknown} close
 */

const timeoutMs = 10_000;
const pauseMs = 50;

/** @param {Access} access @returns {Promise<Words>} */
export async function storeWords({ clients, tls }) {
  const kv = await openKv({ endpoints: clients, tls, timeoutMs });
  return {
    write: (n) => kv.put(`word/${n}`, String(n)),
    async read(server, count) {
      const one = await openKv({ endpoints: clients.slice(server, server + 1), tls, timeoutMs });
      return readEach(count, async (n) => (await one.get(`word/${n}`))?.value).finally(() => one.close());
    },
    close: () => kv.close(),
  };
}

/** The money goes round, so no account runs out. @param {Access} access @returns {Promise<Words>} */
export async function ledgerWords({ peers, tls }) {
  const client = connect({ servers: peers, tls, timeoutMs });
  return {
    async write(n) {
      const transfer = { id: String(n), from: `S${1 + (n % 3)}`, to: `S${1 + ((n + 1) % 3)}`, amount: 1n };
      const { committed } = await client.ledger.transfer(transfer, { durability: 'committed' });
      assert.ok(committed);
    },
    async read(server, count) {
      const chain = async () => {
        const blocks = await collect(client.ledger.blocks(`S${server + 1}`));
        return blocks.flatMap(({ entries }) => entries).map(({ value }) => Number(value.id));
      };
      await until(async () => (await chain()).includes(count - 1), 'the server has the last transfer');
      return (await chain()).filter((n) => n < count);
    },
    close: () => client.close(),
  };
}

/** @param {Access} access @returns {Promise<Words>} */
export async function registerWords({ peers, tls }) {
  const client = connect({ servers: peers, tls, timeoutMs });
  const keyOf = (/** @type {number} */ n) => (n % 2 === 1 ? `odd/${n}` : `word/${n}`);
  return {
    write: (n) => client.register(keyOf(n)).write(String(n)),
    read(server, count) {
      const one = connect({ servers: peers, prefer: `S${server + 1}`, tls, timeoutMs });
      return readEach(count, async (n) => {
        const { value } = await one.register(keyOf(n)).read();
        return value && Buffer.from(value).toString();
      }).finally(() => one.close());
    },
    close: () => client.close(),
  };
}

/** @param {number} count @param {(n: number) => Promise<string | undefined>} get */
async function readEach(count, get) {
  const values = await Promise.all(Array.from({ length: count }, (_, n) => get(n)));
  return values.filter((value) => value !== undefined).map(Number);
}

export class CheckingWriter {
  /** All words below this number were acknowledged. */
  count = 0;
  /** @type {Map<number, 'uncertain' | 'gone'>} */
  #undone = new Map();
  #open;

  /** @param {() => Promise<Words>} open */
  constructor(open) {
    this.#open = open;
  }

  /** Writes during a runbook and a little longer, and then checks all words at every server. @param {() => Promise<void>} [runbook] */
  async checkAfter(runbook) {
    const words = await this.#open();
    const done = new AbortController();
    const writing = this.#write(words, done.signal);
    try {
      await runbook?.();
      await this.progress();
      done.abort();
      await writing;
      for (const server of [0, 1, 2]) this.#check(await words.read(server, this.count));
    } finally {
      done.abort();
      await writing;
      await words.close();
    }
  }

  /** Waits for five more acknowledged words. */
  async progress() {
    const target = this.count + 5;
    await until(() => this.count >= target, 'the cluster takes writes', { timeoutMs: 60_000 });
  }

  /** A backup was restored. `began` and `ended` are the counts around it. @param {{ began: number, ended: number }} backup */
  goBackTo({ began, ended }) {
    for (let n = began; n < this.count; n++) this.#undone.set(n, n <= ended ? 'uncertain' : 'gone');
  }

  /** @param {Words} words @param {AbortSignal} signal */
  async #write(words, signal) {
    while (!signal.aborted) {
      try {
        await words.write(this.count);
        this.count++;
      } catch {
        // A server is down, so the same word is tried again. `progress` notices if that never ends.
      }
      await sleep(pauseMs);
    }
  }

  /** @param {number[]} found */
  #check(found) {
    const expected = [...Array(this.count).keys()].filter((n) => !this.#undone.has(n));
    const certain = found.filter((n) => this.#undone.get(n) !== 'uncertain');
    assert.deepEqual(certain, expected);
  }
}
