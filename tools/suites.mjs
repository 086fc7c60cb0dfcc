// The test suites. Each is an Nx target of the same name, and a test file's path decides which one runs it.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** Patterns for paths relative to the project. The first match wins, and the last one matches every path. */
const rules = [
  { suite: 'test', path: /^e2e\/smoke\// },
  { suite: 'e2e', path: /^e2e\// },
  { suite: 'mutants', path: /^mutants\.test\./ },
  { suite: 'compatibility', path: /^compatibility\// },
  { suite: 'pack', path: /^(pack|install)[./-]/ },
  { suite: 'test', path: /^/ },
];

export const suites = [...new Set(rules.map(({ suite }) => suite))];

/**
 * The suite that runs a test file.
 *
 * @param {string} file relative to its project, with forward slashes
 * @returns {string | undefined}
 */
export function suiteOf(file) {
  return rules.find(({ path }) => path.test(file))?.suite;
}

/**
 * All test files of a project, relative to its folder.
 *
 * @param {string} project the project's folder
 * @param {string} [prefix] the subfolder to search, with a trailing slash
 * @returns {string[]}
 */
export function testFilesOf(project, prefix = '') {
  return readdirSync(join(project, prefix), { withFileTypes: true }).flatMap((entry) => {
    const path = prefix + entry.name;
    if (!entry.isDirectory()) return /\.test\.(tsx?|mjs)$/.test(path) ? [path] : [];
    return ['node_modules', 'dist'].includes(entry.name) ? [] : testFilesOf(project, `${path}/`);
  });
}
