import type { Random } from '@synod/kernel';

/** Returns a generator of values of this size. They are distinct as far as the size allows. */
export function valuesOf(bytes: number, random: Random): () => Uint8Array {
  const next = Uint8Array.from({ length: bytes }, () => random() * 256);
  return () => {
    // Increment as a little-endian counter.
    for (let at = 0; at < bytes; at++) {
      next[at]!++;
      if (next[at] !== 0) break;
    }
    return new Uint8Array(next);
  };
}
