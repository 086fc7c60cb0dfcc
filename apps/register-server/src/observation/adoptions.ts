import type { Output } from '@synod/kernel';
import { nameInKey, type RegisterProtocol } from '@synod/register';
import { Listeners } from '@synod/server';

/** Notifies a register's watchers when this node stores a newer cell. Costs nothing while there are none. */
export class Adoptions {
  readonly #listeners = new Map<string, Listeners<void>>();

  /** Returns a function that removes the listener. */
  add(key: string, listener: () => void): () => void {
    const listeners = this.#listeners.get(key) ?? new Listeners<void>();
    this.#listeners.set(key, listeners);
    const remove = listeners.add(listener);
    return () => {
      remove();
      if (listeners.isEmpty && this.#listeners.get(key) === listeners) this.#listeners.delete(key);
    };
  }

  released({ persist }: Output<RegisterProtocol>): void {
    if (this.#listeners.size === 0) return;
    for (const { key, value } of persist) {
      if (value?.kind === 'cell') this.#listeners.get(nameInKey(key))?.notify();
    }
  }
}
