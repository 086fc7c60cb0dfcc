import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Where the Jest results of all projects lie. Those of the suite `test` are outputs of their tasks in nx.json. */
export const resultsFolder = fileURLToPath(new URL('../../.nx/results/', import.meta.url));

/** Where the Jest results of one suite of a project lie, so that a cached task restores them. */
export function resultsFile(project, suite) {
  return `${resultsFolder}${project}.${suite}.json`;
}

/**
 * The options with which Jest writes that file.
 *
 * @param {string} project
 * @param {string} suite
 * @returns {string[]}
 */
export function resultsOptions(project, suite) {
  const file = resultsFile(project, suite);
  mkdirSync(dirname(file), { recursive: true });
  return ['--json', `--outputFile=${file}`];
}
