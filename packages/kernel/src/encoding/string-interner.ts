/** How many are remembered: a power of two. */
const slots = 8192;
/** Bytes. Node is asked to read what is longer: here it would take longer. */
const longest = 64;

/**
 * Reads texts that come again and again, keys and names of nodes above all: each as one string as long as it is remembered,
 * which every table finds by what it knows of that string already. Each has two slots, where a third takes the place of the older one.
 */
export class StringInterner {
  readonly #known = new Array<string>(slots).fill('');

  /** UTF-8 of `bytes` from `start` to `end`; what is none becomes U+FFFD. */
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

  /** Well-formed text as the string that `read` gives for it: for the keys of a table in which such texts are looked up. */
  of(text: string): string {
    const bytes = Buffer.from(text);
    return this.read(bytes, 0, bytes.length);
  }
}

/** One for all who read: a name is the same string whether it came from a client, a peer or the disk. */
export const stringInterner = new StringInterner();

function matches(text: string, bytes: Buffer, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}
