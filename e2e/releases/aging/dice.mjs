import assert from 'node:assert/strict';
import { drawIndex, seededRandom } from '@synod/simulator';

/** Seeded choices. Each step has its own stream, so leaving one step out does not shift the choices of the others. */
export class Dice {
  #random;

  /** @param {number} seed @param {string} stream */
  constructor(seed, stream) {
    this.#random = seededRandom(seed, stream);
  }

  /** @param {number} probability */
  chance(probability) {
    return this.#random() < probability;
  }

  /** @template T @param {readonly T[]} items @returns {T} */
  pick(items) {
    return items[drawIndex(this.#random, items.length)] ?? assert.fail('there is nothing to pick');
  }

  /** Different items, in a random order. @template T @param {readonly T[]} items @param {number} count @returns {T[]} */
  pickSeveral(items, count) {
    /** @type {T[]} */
    const picked = [];
    while (picked.length < count) picked.push(this.pick(items.filter((item) => !picked.includes(item))));
    return picked;
  }
}
