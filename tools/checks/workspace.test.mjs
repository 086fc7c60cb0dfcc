// Nx is how many begin: on a fresh checkout its usual targets work by themselves, in any order and for any project.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';
import { filesOf, namesOf, projects, slowFiles, suiteOf, tiers } from '../jest/suites.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));

test('what is generated from proto/ is there before anything builds, lints or type-checks that rests on it', () => {
  const { graph, tasks } = plan('build', 'lint', 'typecheck');
  const imported = (name) => graph.dependencies[name].map(({ target }) => target);
  const restsOnWire = Object.values(tasks.tasks).filter(
    ({ target }) => target.target !== 'codegen' && reachable(target.project, imported).includes('@synod/rpc'),
  );
  expect(restsOnWire.map(({ id }) => id)).toEqual(
    expect.arrayContaining(['@synod/transport:build', '@synod/client:lint', '@synod/cli:typecheck']),
  );
  const waitsFor = (task) => tasks.dependencies[task];
  const early = restsOnWire.filter(({ id }) => !reachable(id, waitsFor).includes('@synod/rpc:codegen'));
  expect(early.map(({ id }) => id)).toEqual([]);
});

test('the build and the tests of every package wait for the quick build, whose files no cache replaces', () => {
  const { tasks } = plan('build', 'test');
  const users = Object.values(tasks.tasks).filter(({ target }) => ['build', 'test'].includes(target.target));
  expect(users.map(({ id }) => id)).toContain('@synod/kv:build');
  expect(users.filter(({ id }) => !tasks.dependencies[id].includes('tools:compile'))).toEqual([]);
  expect(users.flatMap(({ outputs }) => outputs).filter((path) => path.includes('dist'))).toEqual([]);
});

test('every test file is run by exactly one tier, and every suite has files', () => {
  const { graph, tasks } = plan('test');
  const quick = Object.values(tasks.tasks)
    .filter(({ target }) => target.target === 'test')
    .flatMap(({ target }) => filesOf('test', graph.nodes[target.project].data.root));
  const filesIn = (suite) => projects.flatMap((project) => filesOf(suite, project));
  const slow = [...tiers.ci, ...tiers.long, ...tiers.search];
  expect(slow.filter((suite) => filesIn(suite).length === 0)).toEqual([]);
  const run = [...quick, ...slow.filter((suite) => suite !== 'large').flatMap(filesIn)];
  const all = ['packages', 'apps', 'tools', 'examples']
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true }).map((path) => join(folder, path)))
    .filter((path) => /\.(test|spec)\.[cm]?[jt]sx?$/.test(path) && !/\b(node_modules|dist)\b/.test(path))
    // The suite `toolchains` runs these, with that project's own Jest.
    .filter((path) => !path.startsWith('tools/toolchains/project/'));
  expect(all.length).toBeGreaterThan(0);
  expect(run.toSorted()).toEqual(all.toSorted());
});

test('every file that is listed as slow exists', () => {
  expect(slowFiles.filter((file) => !existsSync(join(root, file)))).toEqual([]);
});

test.each([
  ['packages/kv/src/e2e/pack.test.ts', 'test'],
  ['apps/cli/e2e/smoke/run.test.ts', 'test'],
  ['apps/cli/e2e/torture.test.ts', 'torture'],
  ['packages/kv/src/simulation.test.ts', 'slow'],
  ['apps/kv-server/e2e/etcdctl.test.ts', 'e2e'],
  ['apps/cli/e2e/bench.test.ts', 'benchmarks'],
  ['packages/kv/mutants.test.mjs', 'mutants'],
  ['tools/compatibility/stores.test.mjs', 'compatibility'],
  ['tools/install/pack-root.test.mjs', 'compatibility'],
  ['tools/releases/rolling.test.mjs', 'releases'],
])('%s belongs to the suite "%s"', (file, suite) => expect(suiteOf(file)).toBe(suite));

test.each([
  ['a log (large) keeps a million entries', ['large']],
  ['a large log\nkeeps its entries', ['test']],
])('in a quick file, the test %j is run by %j', (name, suites) => {
  expect(['test', 'large'].filter((suite) => namesOf(suite).test(name))).toEqual(suites);
});

/** What Nx would run, and the projects it knows. */
function plan(...targets) {
  const folder = mkdtempSync(join(tmpdir(), 'synod-plan-'));
  try {
    const file = join(folder, 'plan.json');
    const nx = join(root, 'node_modules', 'nx', 'dist', 'bin', 'nx.js');
    execFileSync(process.execPath, [nx, 'run-many', '-t', ...targets, `--graph=${file}`], {
      cwd: root,
      stdio: 'ignore',
    });
    return JSON.parse(readFileSync(file, 'utf8'));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** `from`, and all that follows from it. */
function reachable(from, next) {
  const found = new Set([from]);
  for (const name of found) for (const other of next(name) ?? []) found.add(other);
  return [...found];
}
