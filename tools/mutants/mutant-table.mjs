// `npm run mutants` prints the mutants of all packages, and then those that only a test outside `.ci/run` kills.
import { readdirSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isRunByCi } from '../jest/run-by-ci.mjs';

const root = new URL('../../', import.meta.url);

/** All mutants of all packages, by package. */
export async function allMutants() {
  const folders = readdirSync(new URL('packages/', root)).sort();
  const lists = folders.map(async (name) => {
    const found = readdirSync(new URL(`packages/${name}/`, root)).includes('mutants.mjs');
    return found ? { name, mutants: (await import(new URL(`packages/${name}/mutants.mjs`, root))).mutants } : [];
  });
  return (await Promise.all(lists)).flat();
}

/** @typedef {{ name: string, rule: string, killedBy: { file: string, test: string } }} Mutant */

/**
 * Lists each mutant with the rule that it breaks and the test that must catch it.
 *
 * @param {{ name: string, mutants: Mutant[] }[]} lists
 * @returns {string}
 */
export function mutantTable(lists) {
  const entries = lists.flatMap(({ name: folder, mutants }) =>
    mutants.map(
      ({ name, rule, killedBy: { file, test } }) =>
        `${folder}: ${name}\n  breaks:    ${rule}\n  caught by: "${test}" in packages/${folder}/${file}`,
    ),
  );
  return [...entries, `${entries.length} mutants`].join('\n\n');
}

/**
 * Lists the mutants whose test `.ci/run` does not run, and counts them.
 *
 * @param {{ name: string, mutants: Mutant[] }[]} lists
 * @returns {string}
 */
export function killedOutsideCi(lists) {
  const lines = lists.flatMap(({ name: folder, mutants }) =>
    mutants
      .filter(({ killedBy }) => !isRunByCi(posix.join('packages', folder, killedBy.file), killedBy.test))
      .map(({ name }) => `  ${folder}: ${name}`),
  );
  return [`${lines.length} of them are killed only outside .ci/run`, ...lines].join('\n');
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const lists = await allMutants();
  console.log(`${mutantTable(lists)}\n\n${killedOutsideCi(lists)}`);
}
