// The test suites, and the tier that runs each. All paths are relative to the repository, and have forward slashes.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../build/shipped.mjs';

/**
 * The suites of `npm test`, of `.ci/run` after that, and of `npm run test:long`, in the order in which they run.
 * The others run only by name. A search can fail on any commit, also on one that has passed.
 */
export const tiers = {
  quick: ['test'],
  ci: ['slow', 'compatibility', 'e2e', 'readme', 'ports', 'tooling'],
  gate: 'network programs torture processes large mutants install guests releases'.split(' '),
  nightly: `disks benchmarks publish toolchains next newest-node long-runs month deployments kubernetes proxies pm2
    dashboard wine workflow fresh-clone browser`.split(/\s+/),
  search: ['seeds'],
};

/** A test with this in its name, or in that of its `describe`, moves from the first two tiers to the suite `large`. */
export const largeTag = '(large)';

/** The suites that `.ci/run` runs. */
export const timed = [...tiers.quick, ...tiers.ci];

/** The folders that have tests. */
export const testRoots = ['packages', 'apps', 'tools', 'e2e'];

/**
 * The suite that runs a test file: the one in its name, as in `locks.slow.test.ts`, or else that of its folder.
 *
 * @param {string} file
 * @returns {string}
 */
export function suiteOf(file) {
  const ending = /\.([\w-]+)\.test\.\w+$/.exec(file)?.[1];
  if (ending !== undefined) return ending;
  const systemFolder = /^e2e\/([\w-]+)\//.exec(file)?.[1];
  if (systemFolder !== undefined) return systemFolder;
  const isInPackagesE2e = /^(packages|apps)\/[^/]+\/e2e\//.test(file);
  return isInPackagesE2e ? 'e2e' : 'test';
}

/**
 * The test files that a suite runs.
 *
 * @param {string} suite
 * @param {string} folder to search; by default the whole repository
 * @returns {string[]}
 */
export function filesOf(suite, folder = '') {
  const files = folder === '' ? testRoots.flatMap(testFilesIn) : testFilesIn(folder);
  if (suite !== 'large') return files.filter((file) => suiteOf(file) === suite);
  const timedFiles = files.filter((file) => timed.includes(suiteOf(file)));
  return timedFiles.filter((file) => readFileSync(join(repository, file), 'utf8').includes(largeTag));
}

/**
 * The names of the tests that a suite runs in its files.
 *
 * @param {string} suite
 * @returns {RegExp}
 */
export function namesOf(suite) {
  const tag = largeTag.replaceAll(/[()]/g, '\\$&');
  if (suite === 'large') return new RegExp(tag);
  return new RegExp(timed.includes(suite) ? `^(?![^]*${tag})` : '^');
}

/**
 * All test files below a folder.
 *
 * @param {string} folder
 * @returns {string[]}
 */
export function testFilesIn(folder) {
  // A user's project, which a suite copies, runs its tests with its own Jest.
  if (/^e2e\/[\w-]+\/project$|\/(node_modules|dist)$/.test(folder)) return [];
  return readdirSync(join(repository, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return testFilesIn(path);
    return /\.test\.(tsx?|mjs)$/.test(path) ? [path] : [];
  });
}
