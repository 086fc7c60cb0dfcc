// The load of the key-value rows, the same for every client, and the check that the store has done what was counted.
import { randomBytes } from 'node:crypto';
import { closedLoop, randomKey, randomValue } from './closed-loop.mjs';

/**
 * @typedef {'put' | 'large put' | 'get' | 'lock' | 'hand-over'} Work
 * @typedef {{ inFlight: number, warmUp: number, seconds: number }} Load
 * @typedef {object} Client
 * @property {(key: string, value: Buffer) => Promise<unknown>} put
 * @property {(key: string) => Promise<unknown>} get
 * @property {(name: string, task: () => void, options: { ttl: number }) => Promise<unknown>} lock
 * @property {() => Promise<number>} revision
 */

const largeBytes = 900_000;
/** A lock creates its key and deletes it. */
const revisionsOf = { put: 1, 'large put': 1, get: 0, lock: 2, 'hand-over': 2 };

/**
 * Puts or gets random keys, or takes and releases locks, in a closed loop. With `lock` each caller has a name of its own,
 * and with `hand-over` all have the same.
 *
 * @param {Client} client
 * @param {Work} work
 * @param {Load} load
 */
export function kvLoad(client, work, load) {
  return verified(client, work, async () => {
    let answered = 0;
    const operate = async (/** @type {number} */ caller) => {
      if (work === 'put') await client.put(randomKey(), randomValue());
      else if (work === 'large put') await client.put('large', randomBytes(largeBytes));
      else if (work === 'lock') await client.lock(`lock-${caller}`, () => {}, { ttl: 10 });
      else if (work === 'hand-over') await client.lock('lock', () => {}, { ttl: 10 });
      else if (!(await client.get(randomKey()))) throw new Error('a get found nothing');
      answered++;
      return 1;
    };
    const figures = await closedLoop(operate, load);
    return { ...figures, answered };
  });
}

/**
 * Resolves with the figures of `run`. Rejects if the revision has risen by less than its answered operations need.
 *
 * @template {{ answered: number }} Figures
 * @param {Pick<Client, 'revision'>} store
 * @param {Work} work
 * @param {() => Promise<Figures>} run
 */
export async function verified(store, work, run) {
  const before = await store.revision();
  const figures = await run();
  const risen = (await store.revision()) - before;
  if (risen >= figures.answered * revisionsOf[work]) return figures;
  throw new Error(`${figures.answered} ${work}s were answered, but the revision rose by only ${risen}`);
}
