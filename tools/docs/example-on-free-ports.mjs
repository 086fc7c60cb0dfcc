import { readFileSync } from 'node:fs';
import { freePorts } from '@synod/cluster';

/**
 * The first TypeScript block of a README. Throws if the file is missing.
 *
 * @param {string} readme the file
 * @returns {string | undefined}
 */
export function exampleIn(readme) {
  return readFileSync(readme, 'utf8').match(/^```ts\n(.*?)^```/ms)?.[1];
}

/** An example that serves on ports 7001, 7002 … of this machine, on free ones instead: others may have taken those. */
export async function onFreePorts(example) {
  const named = [...new Set(example.match(/127\.0\.0\.1:70\d\d/g))];
  const free = await freePorts(named.length);
  return named.reduce((text, address, i) => text.replaceAll(address, `127.0.0.1:${free[i]}`), example);
}
