import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { repository, shippedWorkspaces } from './shipped.mjs';

/**
 * The source files below a folder, without the tests.
 *
 * @param {string} folder
 * @returns {string[]}
 */
function sourcesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return ['node_modules', 'dist', 'test', 'e2e'].includes(entry.name) ? [] : sourcesIn(path);
    const isSource = /\.([cm]?js|tsx?)$/.test(entry.name) && !entry.name.includes('.test.');
    return isSource ? [path] : [];
  });
}

// On Windows, some versions of Node crash in `cpSync`, or copy nothing, if a path has a letter such as é
// (nodejs/node#54476, nodejs/node#61878). `cp` of `node:fs/promises` has another implementation, which works.
test('neither the build nor the product uses cpSync, which fails on Windows in a folder such as José', () => {
  const packages = shippedWorkspaces().map(({ folder }) => folder);
  const files = [join(repository, 'tools'), join(repository, 'examples'), ...packages].flatMap(sourcesIn);
  expect(files).toContain(join(repository, 'tools', 'build', 'codegen.mjs'));
  expect(files.filter((file) => readFileSync(file, 'utf8').includes('cpSync'))).toEqual([]);
});
