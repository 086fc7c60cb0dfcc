import type { Pty } from '@synod/pty';
import { untilSeen } from './until-seen.js';

/** A user who has read no manual, and presses only keys that the screen has named. */
export class Newcomer {
  readonly #pty: Pty;
  #seen = '';

  constructor(pty: Pty) {
    this.#pty = pty;
  }

  /** Waits until one screen shows all of this, and returns its text. At the timeout, rejects with the screen. */
  sees(...wanted: readonly (string | RegExp)[]): Promise<string> {
    const isOn = (text: string) => (one: string | RegExp) =>
      typeof one === 'string' ? text.includes(one) : one.test(text);
    return this.#until(
      (text) => wanted.every(isOn(text)),
      (text) =>
        `not on the screen: ${wanted
          .filter((one) => !isOn(text)(one))
          .map(String)
          .join(', ')}`,
    );
  }

  /** Presses keys, provided that the last screen seen contains the hint `named`. */
  press(keys: string, named: string): void {
    if (!this.#seen.includes(named)) throw new Error(`nothing says "${named}" here:\n${this.#seen}`);
    this.#pty.press(keys);
  }

  /** Moves up, as the screen says one can, until it shows this. */
  async movesUpTo(text: string): Promise<void> {
    while (!this.#seen.includes(text)) {
      const before = this.#seen;
      this.press('\u001b[A', '↑↓ select');
      await this.#until(
        (screen) => screen !== before,
        () => `there is no more above, and no ${text}`,
      );
    }
  }

  /** Closes a command's result and waits until it is gone, because a key right after Esc forms an escape sequence. */
  async closes(): Promise<void> {
    this.press('\u001b', 'Esc close');
    await this.#until(
      (text) => !text.includes('Esc close'),
      () => 'still open',
    );
  }

  async #until(holds: (text: string) => boolean, complaint: (text: string) => string): Promise<string> {
    const isSeen = (screen: readonly string[]) => {
      this.#seen = screen.join('\n');
      return holds(this.#seen);
    };
    await untilSeen(this.#pty, isSeen, (screen) => complaint(screen.join('\n')));
    return this.#seen;
  }
}
