import type { Time } from './machine.js';
import { rememberedMs } from './slow-link-figures.js';

/**
 * A number that an adaptive wait has learned from delays or losses. It returns to its usual value once it has not been
 * set for `rememberedMs`, because an idle cluster makes no measurement that could correct it.
 */
export class ExpiringValue {
  readonly #usual: number;
  #value: number;
  #expiresAt: Time = Number.NEGATIVE_INFINITY;

  constructor(usual: number) {
    this.#usual = usual;
    this.#value = usual;
  }

  get(now: Time): number {
    return now < this.#expiresAt ? this.#value : this.#usual;
  }

  set(value: number, now: Time): void {
    this.#value = value;
    this.#expiresAt = now + rememberedMs;
  }

  reset(): void {
    this.#value = this.#usual;
  }
}
