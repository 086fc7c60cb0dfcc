import { PassThrough } from 'node:stream';

/** A terminal without a screen, for `runTui` in the process of a test: takes keys, and keeps what is written on it. */
export class BareTerminal {
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  written = '';
  readonly #keys = new PassThrough();

  constructor(size: { readonly columns: number; readonly rows: number }) {
    const nothing = () => undefined;
    const frames = new PassThrough();
    frames.on('data', (data) => (this.written += String(data)));
    this.stdin = Object.assign(this.#keys, { isTTY: true, setRawMode: nothing, unref: nothing }) as never;
    this.stdout = Object.assign(frames, { isTTY: true, ...size }) as never;
  }

  press(keys: string): void {
    this.#keys.write(keys);
  }

  /** Ends the input, as a closed terminal does. */
  close(): void {
    this.#keys.end();
  }
}
