import type { Random } from '@synod/kernel';

/** Makes values of so many bytes, no two alike as far as so many bytes allow. */
export function valuesOf(bytes: number, random: Random): () => Uint8Array {
  const next = Uint8Array.from({ length: bytes }, () => random() * 256);
  return () => {
    // Counts up, the first byte fastest: one that has become 0 carries over to the next.
    for (let at = 0; at < bytes && ++next[at]! === 256; at++);
    return new Uint8Array(next);
  };
}
