import { Writable } from 'node:stream';
import { readHistory, type History } from '@synod/linearizability';

/** An in-memory output for a recorder, which can act as a slow disk. */
export class MemoryHistory extends Writable {
  readonly #slow: boolean;
  #release: (() => void) | undefined;
  text = '';

  /** With `slow`, a write completes only at `takeOne`. */
  constructor({ slow = false } = {}) {
    super({ highWaterMark: 1000, decodeStrings: false });
    this.#slow = slow;
  }

  override _write(line: string, _encoding: BufferEncoding, done: () => void): void {
    this.text += line;
    if (this.#slow) this.#release = done;
    else done();
  }

  /** Completes the last write. */
  takeOne(): void {
    this.#release?.();
  }

  get lines(): unknown[] {
    return this.text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as unknown);
  }

  get history(): History {
    return readHistory(this.text);
  }
}
