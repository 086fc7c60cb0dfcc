import type { Incarnation } from '@synod/register';

/** How many incarnations are cached: enough for those of a cluster's nodes, and for some of their former ones. */
const most = 64;

/**
 * Converts incarnations between hexadecimal text and 8 bytes, big-endian. Every message names one or two of the same
 * few incarnations. So each conversion is cached, and reading the same bytes again returns the same string.
 */
export class Incarnations {
  readonly #bytes = new Map<Incarnation, Uint8Array>();
  readonly #known: { readonly high: number; readonly low: number; readonly text: Incarnation }[] = [];
  #next = 0;

  bytesOf(incarnation: Incarnation): Uint8Array {
    let bytes = this.#bytes.get(incarnation);
    if (bytes === undefined) {
      if (this.#bytes.size >= most) this.#bytes.clear();
      bytes = Buffer.from(incarnation, 'hex');
      this.#bytes.set(incarnation, bytes);
    }
    return bytes;
  }

  /** Reads the incarnation at the offset `at`. The buffer must hold eight bytes from there. */
  read(bytes: Buffer, at: number): Incarnation {
    const high = bytes.readInt32BE(at);
    const low = bytes.readInt32BE(at + 4);
    for (const one of this.#known) if (one.low === low && one.high === high) return one.text;
    const text = bytes.toString('hex', at, at + 8);
    this.#known[this.#next] = { high, low, text };
    this.#next = (this.#next + 1) % most;
    return text;
  }
}
