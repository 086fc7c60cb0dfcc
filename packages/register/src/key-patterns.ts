import type { Replication } from './replica-set.js';

/** The writer and replicas of one key, or of all keys with a common prefix. */
export interface KeyPattern extends Replication {
  /** A key, or a prefix followed by `*`. */
  readonly key: string;
}

/**
 * Returns a lookup from a key to its pattern. An exact key wins over any prefix, and a longer prefix over a shorter
 * one. The lookup returns undefined if no pattern matches.
 */
export function replicationByPattern<P extends KeyPattern>(patterns: readonly P[]): (key: string) => P | undefined {
  const isPrefix = ({ key }: P): boolean => key.endsWith('*');
  const exact = new Map(patterns.filter((pattern) => !isPrefix(pattern)).map((pattern) => [pattern.key, pattern]));
  const prefixes = patterns
    .filter(isPrefix)
    .map((pattern) => ({ prefix: pattern.key.slice(0, -1), pattern }))
    .sort((a, b) => b.prefix.length - a.prefix.length);
  return (key) => exact.get(key) ?? prefixes.find(({ prefix }) => key.startsWith(prefix))?.pattern;
}
