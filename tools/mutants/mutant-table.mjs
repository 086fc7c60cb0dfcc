// `npm run mutants` prints the mutants of all packages.
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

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

/**
 * Lists each mutant with the rule that it breaks and the test that must catch it.
 *
 * @param {{ name: string, mutants: { name: string, rule: string, killedBy: { file: string, test: string } }[] }[]} lists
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

if (process.argv[1] === fileURLToPath(import.meta.url)) console.log(mutantTable(await allMutants()));
