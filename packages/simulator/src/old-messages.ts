import type { Random } from '@synod/kernel';
import { drawIndex } from './random.js';

/** How many messages of one direction are kept. */
const sampleSize = 64;

/**
 * A random sample of all that was ever sent in one direction, from which the fault `duplication` brings messages back.
 * Each message is equally likely to be in it, however old it is (Vitter, *Random Sampling with a Reservoir*, 1985).
 */
export class OldMessages<T> {
  readonly #random: Random;
  readonly #sample: T[] = [];
  #count = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  add(message: T): void {
    this.#count++;
    const place = this.#count <= sampleSize ? this.#count - 1 : drawIndex(this.#random, this.#count);
    if (place < sampleSize) this.#sample[place] = message;
  }

  get sample(): readonly T[] {
    return this.#sample;
  }
}
