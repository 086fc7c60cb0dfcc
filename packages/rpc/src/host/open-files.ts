import { readFileSync } from 'node:fs';

/**
 * How many connections a server may have: half of the files that its process may open, for its store opens files too, and a store
 * that can not ends its server. Only Linux tells; elsewhere there is no bound.
 */
export function connectionsAtMost(): number {
  try {
    const [, files] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8')) ?? [];
    return Math.floor(Number(files ?? Infinity) / 2);
  } catch {
    return Infinity;
  }
}
