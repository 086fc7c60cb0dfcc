// The test suites, and the tier that runs each. A test file's path decides its suite, unless slow.txt lists the file.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../build/shipped.mjs';

/** Suites of the long tier whose files are in tools/. Either a folder or the files are named after the suite. */
const toolSuites = [
  'releases',
  'fresh-clone',
  'install',
  'publish',
  'toolchains',
  'next',
  'newest-node',
  'long-runs',
  'month',
  'network',
  'deployments',
  'kubernetes',
  'programs',
  'proxies',
  'pm2',
  'dashboard',
  'workflow',
];

/**
 * The suites of `npm test`, of `.ci/run` after that, and of `npm run test:long`, in the order in which they run.
 * A search can fail on any commit, also on one that has passed, so it runs only by name.
 */
export const tiers = {
  quick: ['test'],
  ci: ['compatibility', 'slow', 'e2e'],
  long: ['large', 'processes', 'torture', 'tooling', 'mutants', 'disks', 'benchmarks', 'browser', ...toolSuites],
  search: ['seeds'],
};

/** Whether the checks that a night leaves out are run too: `npm run test:long -- --before-release`. */
export const isBeforeRelease = process.env.BEFORE_RELEASE === '1';

/** Patterns for paths relative to the repository. The first match wins, and the last one matches every path. */
const rules = [
  { suite: 'mutants', path: /\/mutants\.test\./ },
  { suite: 'seeds', path: /^tools\/checks\/seeds\./ },
  { suite: 'disks', path: /\/disk-search\.test\./ },
  { suite: 'compatibility', path: /^tools\/(compatibility\/|install\/pack)/ },
  { suite: 'test', path: /^tools\/install\/footprint\./ },
  ...toolSuites.map((suite) => ({ suite, path: new RegExp(`^tools/(checks|docs|e2e|install)/${suite}\\b`) })),
  ...toolSuites.map((suite) => ({ suite, path: new RegExp(`^tools/${suite}/`) })),
  { suite: 'benchmarks', path: /\/e2e\/(bench|versus|check-perf|idle)\./ },
  { suite: 'browser', path: /^apps\/playground\/e2e\/browser\./ },
  { suite: 'e2e', path: /^apps\/playground\/e2e\// },
  { suite: 'test', path: /\/e2e\/smoke\// },
  { suite: 'torture', path: /^apps\/cli\/e2e\/torture\./ },
  { suite: 'processes', path: /^apps\/kv-server\/e2e\/(examples|operating)\./ },
  { suite: 'e2e', path: /^apps\/(kv-server\/e2e\/|cli\/e2e\/apply\.)/ },
  { suite: 'e2e', path: /^tools\/e2e\/readme\./ },
  { suite: 'processes', path: /^(tools|\w+\/[^/]+)\/e2e\// },
  { suite: 'processes', path: /^tools\/docs\/tutorial\./ },
  { suite: 'tooling', path: /^tools\/\w+\/(boundaries|check-types|mutation|purity)\./ },
  { suite: 'tooling', path: /^packages\/lab\/src\/(bench|nemesis|record)\// },
  { suite: 'test', path: /^/ },
];

/** The files of the suite `slow`, relative to the repository. */
export const slowFiles = readFileSync(new URL('./slow.txt', import.meta.url), 'utf8').match(/^[^#\s]+/gm) ?? [];

/** A test with this in its name, or in that of its `describe`, moves from the first two tiers to the suite `large`. */
const largeTag = '(large)';
const timed = [...tiers.quick, ...tiers.ci];

/**
 * The suite that runs a test file.
 *
 * @param {string} file relative to the repository, with forward slashes
 * @returns {string | undefined}
 */
export function suiteOf(file) {
  if (slowFiles.some((slow) => slow === file)) return 'slow';
  return rules.find(({ path }) => path.test(file))?.suite;
}

/** The folders of all projects, relative to the repository. */
export const projects = [
  ...['packages', 'apps'].flatMap((parent) => readdirSync(join(repository, parent)).map((it) => `${parent}/${it}`)),
  'tools',
];

/**
 * The test files of a project that a suite runs, relative to the repository.
 *
 * @param {string} suite
 * @param {string} project
 * @returns {string[]}
 */
export function filesOf(suite, project) {
  if (suite !== 'large') return testFilesIn(project).filter((file) => suiteOf(file) === suite);
  const files = timed.flatMap((other) => filesOf(other, project));
  return files.filter((file) => readFileSync(join(repository, file), 'utf8').includes(largeTag));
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
 * All test files below a folder. Both are relative to the repository.
 *
 * @param {string} folder
 * @returns {string[]}
 */
export function testFilesIn(folder) {
  return readdirSync(join(repository, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (!entry.isDirectory()) return /\.test\.(tsx?|mjs)$/.test(path) ? [path] : [];
    return ['node_modules', 'dist'].includes(entry.name) ? [] : testFilesIn(path);
  });
}
