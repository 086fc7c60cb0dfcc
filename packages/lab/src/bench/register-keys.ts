import type { NodeId } from '@synod/kernel';
import type { KeyPattern } from '@synod/register';
import type { WriterChoice } from './plan.js';

/** The key patterns of a benchmark: one that every server writes, or one for each writing server. */
export function patternsOf(writer: WriterChoice, servers: readonly NodeId[]): KeyPattern[] {
  if (writer === 'any') return [{ key: 'any/*', writer, replicas: servers }];
  return writersOf(writer, servers).map((id) => ({ key: `${id}/*`, writer: id, replicas: servers }));
}

/** The servers that write. Key number `i` can be written by writer `i % length`. */
export function writersOf<T>(writer: WriterChoice, servers: readonly T[]): readonly T[] {
  return writer === 'one' ? servers.slice(0, 1) : servers;
}

/** Returns `count` keys, cycling through the patterns. */
export function keysOf(patterns: readonly KeyPattern[], count: number): string[] {
  return Array.from({ length: count }, (_, i) => patterns[i % patterns.length]!.key.replace('*', `${i}`));
}
