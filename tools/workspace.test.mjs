// Nx is how many begin: on a fresh checkout its usual targets work by themselves, in any order and for any project.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';
import { suiteOf, suites, testFilesOf } from './suites.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));

test('what is generated from proto/ is there before anything builds, lints or type-checks that rests on it', () => {
  const { graph, tasks } = plan('build', 'lint', 'typecheck');
  const projects = (name) => graph.dependencies[name].map(({ target }) => target);
  const restsOnWire = Object.values(tasks.tasks).filter(
    ({ target }) => target.target !== 'codegen' && reachable(target.project, projects).includes('@synod/rpc'),
  );
  expect(restsOnWire.map(({ id }) => id)).toEqual(
    expect.arrayContaining(['@synod/transport:build', '@synod/client:lint', '@synod/cli:typecheck']),
  );
  const waitsFor = (task) => tasks.dependencies[task];
  const early = restsOnWire.filter(({ id }) => !reachable(id, waitsFor).includes('@synod/rpc:codegen'));
  expect(early.map(({ id }) => id)).toEqual([]);
});

test('every test file is run by a target of its project', () => {
  const { graph, tasks } = plan(...suites);
  const run = Object.values(tasks.tasks).flatMap(({ target: { project, target } }) => {
    const folder = graph.nodes[project].data.root;
    const files = testFilesOf(join(root, folder)).filter((file) => suiteOf(file) === target);
    return files.map((file) => join(folder, file));
  });
  const all = ['packages', 'apps', 'tools', 'examples']
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true }).map((path) => join(folder, path)))
    .filter((path) => /\.(test|spec)\.[cm]?[jt]sx?$/.test(path) && !/\b(node_modules|dist)\b/.test(path));
  expect(all.length).toBeGreaterThan(0);
  expect(run.toSorted()).toEqual(all.toSorted());
});

test.each([
  ['src/e2e/pack.test.ts', 'test'],
  ['e2e/smoke/run.test.ts', 'test'],
  ['e2e/run.test.ts', 'e2e'],
  ['mutants.test.mjs', 'mutants'],
  ['compatibility/stores.test.mjs', 'compatibility'],
  ['pack.test.mjs', 'pack'],
])('%s belongs to the suite "%s"', (file, suite) => expect(suiteOf(file)).toBe(suite));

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
