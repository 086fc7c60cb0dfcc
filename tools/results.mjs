import { fileURLToPath } from 'node:url';

/** Where the Jest results of all projects lie. Each file is an output of its task in nx.json. */
export const resultsFolder = fileURLToPath(new URL('../.nx/results/', import.meta.url));

/** Where the Jest results of one suite of a project lie, so that a cached task restores them. */
export function resultsFile(project, suite) {
  return `${resultsFolder}${project}.${suite}.json`;
}
