// Nx is how many begin: on a fresh checkout its usual targets work by themselves, in any order and for any project.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';
import { filesOf, namesOf, suiteOf, tiers } from '../jest/suites.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));

test('what is generated from proto/ is there before anything builds, lints or type-checks that rests on it (large)', () => {
  const { graph, tasks } = plan('run-many', '-t', 'build', 'lint', 'typecheck');
  const imported = (name) => graph.dependencies[name].map(({ target }) => target);
  const restsOnWire = Object.values(tasks.tasks).filter(({ target }) =>
    reachable(target.project, imported).includes('@synod/rpc'),
  );
  expect(restsOnWire.map(({ id }) => id)).toEqual(
    expect.arrayContaining(['@synod/transport:build', '@synod/client:lint', '@synod/cli:typecheck']),
  );
  const waitsFor = (task) => tasks.dependencies[task].map(({ id }) => id);
  const early = restsOnWire.filter(({ id }) => !reachable(id, waitsFor).includes('proto:build'));
  expect(early.map(({ id }) => id)).toEqual([]);
});

test('the tests of a package wait for its build and those of its imports, each of which owns its dist (large)', () => {
  const { tasks } = plan('run', '@synod/cluster:test').tasks;
  expect(Object.fromEntries(Object.values(tasks).map(({ id, outputs }) => [id, outputs]))).toEqual({
    '@synod/cluster:test': ['.nx/results/@synod/cluster.json'],
    '@synod/cluster:build': ['packages/cluster/dist'],
    '@synod/kernel:build': ['packages/kernel/dist'],
  });
});

test.each([
  ['packages/kv/src/index.ts', ['cli', 'kv', 'kv-server', 'lab']],
  ['apps/playground/src/main.tsx', ['cli', 'playground']],
])('a change of %s affects only the packages %j (large)', (file, packages) => {
  const affected = JSON.parse(nx('show', 'projects', '--affected', `--files=${file}`, '--json'));
  const expected = [...packages.map((name) => `@synod/${name}`), 'e2e', 'synod', 'tools'];
  expect(affected.toSorted()).toEqual(expected.toSorted());
});

test('every test file is run by exactly one tier, and every suite has files', () => {
  const { graph, tasks } = plan('run-many', '-t', 'test');
  const quick = Object.values(tasks.tasks)
    .filter(({ target }) => target.target === 'test')
    .flatMap(({ target }) => filesOf('test', graph.nodes[target.project].data.root));
  const slow = [...tiers.ci, ...tiers.gate, ...tiers.nightly, ...tiers.search];
  expect(slow.filter((suite) => filesOf(suite).length === 0)).toEqual([]);
  const run = [...quick, ...slow.filter((suite) => suite !== 'large').flatMap((suite) => filesOf(suite))];
  const all = ['packages', 'apps', 'tools', 'e2e', 'examples']
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true }).map((path) => join(folder, path)))
    .filter((path) => /\.(test|spec)\.[cm]?[jt]sx?$/.test(path) && !/\b(node_modules|dist)\b/.test(path))
    // The suite `toolchains` runs these, with that project's own Jest.
    .filter((path) => !path.startsWith('e2e/toolchains/project/'));
  expect(all.length).toBeGreaterThan(0);
  expect(run.toSorted()).toEqual(all.toSorted());
});

test.each([
  ['packages/kv/src/e2e/pack.test.ts', 'test'],
  ['apps/cli/test/run.test.ts', 'test'],
  ['apps/cli/e2e/systems.torture.test.ts', 'torture'],
  ['packages/kv/src/simulation/simulation.slow.test.ts', 'slow'],
  ['apps/kv-server/e2e/etcdctl.test.ts', 'e2e'],
  ['apps/cli/e2e/bench.benchmarks.test.ts', 'benchmarks'],
  ['packages/kv/kv.mutants.test.mjs', 'mutants'],
  ['e2e/compatibility/stores.test.mjs', 'compatibility'],
  ['e2e/fresh-clone/fresh-clone.test.mjs', 'fresh-clone'],
  ['e2e/releases/rolling.test.mjs', 'releases'],
])('%s belongs to the suite "%s"', (file, suite) => expect(suiteOf(file)).toBe(suite));

test.each([
  ['a log (large) keeps a million entries', ['large']],
  ['a large log\nkeeps its entries', ['test']],
])('in a quick file, the test %j is run by %j', (name, suites) => {
  expect(['test', 'large'].filter((suite) => namesOf(suite).test(name))).toEqual(suites);
});

/** What Nx would run, and the projects it knows. */
function plan(...command) {
  const folder = mkdtempSync(join(tmpdir(), 'synod-plan-'));
  try {
    const file = join(folder, 'plan.json');
    nx(...command, `--graph=${file}`);
    return JSON.parse(readFileSync(file, 'utf8'));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function nx(...args) {
  const program = join(root, 'node_modules', 'nx', 'dist', 'bin', 'nx.js');
  return execFileSync(process.execPath, [program, ...args], { cwd: root, encoding: 'utf8', stdio: 'pipe' });
}

/** `from`, and all that follows from it. */
function reachable(from, next) {
  const found = new Set([from]);
  for (const name of found) for (const other of next(name) ?? []) found.add(other);
  return [...found];
}
