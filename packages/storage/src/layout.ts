/**
 * The version of the store's layout in LevelDB. Keys with `m:` are the store's metadata, and those with `t:` its data:
 *
 * ```
 * m:identity             whose store this is            sealed (number layout, text cluster, text node, text format,
 *                                                               text disk)
 * m:checkpoint           how current the data is        sealed (number last journal entry, number its checksum)
 * m:mended               keys that were stale, if any   sealed (boolean reported, text for each key)
 * t:<key>                a value as of the checkpoint   sealed (the value's bytes)
 * ```
 *
 * `number`, `text` and `boolean` are the kernel's `ByteWriter` forms; `sealed` puts a checksum in front (seal.ts).
 * Keys are ASCII, so that LevelDB's byte order is the code unit order that the kernel promises. The journal lies in
 * files of its own (journal/).
 */
export const LAYOUT = 4;

export const IDENTITY_KEY = 'm:identity';
export const CHECKPOINT_KEY = 'm:checkpoint';
export const MENDED_KEY = 'm:mended';

export function tableKey(key: string): string {
  return `t:${key}`;
}

export function fromTableKey(key: string): string {
  return key.slice(2);
}
