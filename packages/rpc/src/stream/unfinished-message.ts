/** The memory overhead of one received chunk. It matters because a message can arrive byte by byte. */
export const pieceBytes = 256;

/** gRPC puts before each message a byte for its compression and four for its length. */
export const prefixLength = 5;

/** Follows one stream of gRPC messages to know whether one of them has begun, and what has arrived of it. */
export class UnfinishedMessage {
  /** How many bytes of the current message's prefix have arrived. It is 0 if no message has begun. */
  #prefix = 0;
  #length = 0;
  /** How many bytes of the current message have not arrived yet. */
  #missing = 0;
  #bytes = 0;
  #finished = 0;

  /** The number of complete messages so far. */
  get finished(): number {
    return this.#finished;
  }

  /** The approximate memory of the incomplete message; 0 if there is none. */
  get bytes(): number {
    return this.#bytes;
  }

  take(piece: Uint8Array): void {
    let at = 0;
    while (at < piece.length) {
      if (this.#prefix < prefixLength) this.#takePrefix(piece[at++]!);
      else at += this.#takeSome(piece.length - at);
      if (this.#prefix < prefixLength || this.#missing > 0) continue;
      this.#prefix = 0;
      this.#finished++;
    }
    if (this.#prefix === 0) this.#bytes = 0;
    else if (this.#bytes === 0) this.#bytes = prefixLength + this.#length - this.#missing + pieceBytes;
    else this.#bytes += piece.length + pieceBytes;
  }

  #takePrefix(byte: number): void {
    this.#length = this.#prefix === 0 ? 0 : this.#length * 256 + byte;
    this.#missing = this.#length;
    this.#prefix++;
  }

  #takeSome(atMost: number): number {
    const taken = Math.min(this.#missing, atMost);
    this.#missing -= taken;
    return taken;
  }
}
