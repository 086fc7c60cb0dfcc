/** The size of the cache, a power of two. */
const slots = 8192;
/** Texts of more bytes are not interned, because Node decodes them faster. */
const longest = 64;

/**
 * Decodes recurring texts, such as keys and node names, to the same string object while they are cached. Maps then find
 * them by their cached hash. Each hash has two slots, and a third text evicts the older one.
 */
export class StringInterner {
  readonly #known = new Array<string>(slots).fill('');

  /** Decodes `bytes` from `start` to `end` as UTF-8. Invalid sequences become U+FFFD. */
  read(bytes: Buffer, start: number, end: number): string {
    if (end - start > longest) return bytes.toString('utf8', start, end);
    let hash = 0x811c9dc5 | 0; // FNV-1a
    let all = 0;
    for (let at = start; at < end; at++) {
      const byte = bytes[at]!;
      hash = Math.imul(hash ^ byte, 0x01000193);
      all |= byte;
    }
    if (all > 0x7f) return bytes.toString('utf8', start, end);
    const slot = (hash ^ (hash >>> 15)) & (slots - 2);
    const newer = this.#known[slot]!;
    if (matches(newer, bytes, start, end)) return newer;
    const older = this.#known[slot + 1]!;
    if (matches(older, bytes, start, end)) return older;
    this.#known[slot + 1] = newer;
    return (this.#known[slot] = bytes.toString('latin1', start, end));
  }

  /** Interns a well-formed text. Use it for the keys of a map in which results of `read` are looked up. */
  of(text: string): string {
    const bytes = Buffer.from(text);
    return this.read(bytes, 0, bytes.length);
  }
}

/** Shared by all decoders, so that a name is the same string whether it came from a client, a peer or the disk. */
export const stringInterner = new StringInterner();

function matches(text: string, bytes: Buffer, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}
