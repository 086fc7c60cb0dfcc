// How a store, a ledger and registers hold the numbered words of a `CheckingWriter`.
import assert from 'node:assert/strict';
import { connect } from '@synod/client';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { collect } from '../../tools/compatibility/systems.mjs';

/**
 * @typedef {object} Access
 * @property {Map<string, string>} peers the present peer address of each server
 * @property {Map<string, string>} clients the client address of each key-value server
 * @property {(() => { ca: Buffer, cert: Buffer, key: Buffer }) | undefined} tls
 */
/** @typedef {Map<string, number>} Counts a number of words for each lane */
/** @typedef {{ lane: string, n: number }} Word */
/**
 * @typedef {object} Words
 * @property {(word: Word) => Promise<unknown>} write is safe to repeat
 * @property {(id: string, counts: Counts) => Promise<Word[]>} read what a server finds, at least below `counts`
 * @property {() => unknown} close
 * @property {ReturnType<typeof connect>} [client] the client that writes to registers
 */

const timeoutMs = 10_000;

/** A lane is a prefix of keys. @param {Access} access @returns {Promise<Words>} */
export async function storeWords({ clients, tls }) {
  const kv = await openKv({ endpoints: [...clients.values()], tls, timeoutMs });
  return {
    write: (word) => kv.put(keyOf(word), String(word.n)),
    async read(id, counts) {
      const one = await openKv({ endpoints: [addressIn(clients, id)], tls, timeoutMs });
      try {
        const values = new Map();
        for (const lane of counts.keys()) {
          for (const { key, value } of await one.list(`${lane}/`)) values.set(key, value);
        }
        const words = wordsBelow(counts);
        const texts = words.map((word) => values.get(keyOf(word)));
        return foundAmong(words, texts);
      } finally {
        await one.close();
      }
    },
    close: () => kv.close(),
  };
}

/**
 * A lane is the account that pays. Each account pays the next one, so the money goes round.
 *
 * @param {Access} access
 * @returns {Promise<Words>}
 */
export async function ledgerWords({ peers, tls }) {
  const client = connect({ servers: [...peers.values()], tls, timeoutMs });
  const accounts = [...peers.keys()];
  return {
    async write({ lane, n }) {
      const to = accounts[(accounts.indexOf(lane) + 1) % accounts.length] ?? assert.fail(lane);
      const transfer = { id: String(n), from: lane, to, amount: 1n };
      const { committed, reason } = await client.ledger.transfer(transfer, { durability: 'committed' });
      assert.ok(committed, reason);
    },
    read(id, counts) {
      // The chain of one server may lag, so the read waits for the last transfer of each account.
      const chainOnceComplete = async () => {
        const blocks = await collect(client.ledger.blocks(id, {}, { timeoutMs }));
        const values = blocks.flatMap(({ entries }) => entries).map(({ value }) => value);
        const words = values.map((value) => ({ lane: value.from, n: Number(value.id) }));
        const keys = new Set(words.map(keyOf));
        const isComplete = [...counts].every(([lane, count]) => keys.has(keyOf({ lane, n: count - 1 })));
        return isComplete && words;
      };
      return until(chainOnceComplete, `${id} has the last transfer of each account`);
    },
    close: () => client.close(),
  };
}

/** A lane is a prefix of keys. @param {Access} access @returns {Promise<Words>} */
export async function registerWords({ peers, tls }) {
  const client = connect({ servers: [...peers.values()], tls, timeoutMs });
  return {
    client,
    write: (word) => client.register(keyOf(word)).write(String(word.n)),
    async read(id, counts) {
      const one = connect({ servers: [addressIn(peers, id)], prefer: id, tls, timeoutMs });
      try {
        const words = wordsBelow(counts);
        const results = await one.registers.readMany(words.map(keyOf));
        const texts = results.map((result) => {
          if (result instanceof Error) throw result;
          return result.value && Buffer.from(result.value).toString();
        });
        return foundAmong(words, texts);
      } finally {
        one.close();
      }
    },
    close: () => client.close(),
  };
}

/** @param {Map<string, string>} addresses @param {string} id */
export function addressIn(addresses, id) {
  return addresses.get(id) ?? assert.fail(`${id} has no address`);
}

/** @param {Word} word */
function keyOf({ lane, n }) {
  return `${lane}/${n}`;
}

/** @param {Counts} counts @returns {Word[]} */
function wordsBelow(counts) {
  return [...counts].flatMap(([lane, count]) => Array.from({ length: count }, (_, n) => ({ lane, n })));
}

/**
 * The words that have a value, which must be the word's number.
 *
 * @param {Word[]} words
 * @param {(string | undefined)[]} texts what was read for each word
 * @returns {Word[]}
 */
function foundAmong(words, texts) {
  return words.flatMap((word, i) => {
    const text = texts[i];
    if (text === undefined) return [];
    assert.equal(text, String(word.n), `${keyOf(word)} has a wrong value`);
    return [word];
  });
}
