// The commands with which an Nx workspace is used, in a clone that has only installed its dependencies.
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeAll, expect, jest, test } from '@jest/globals';
import { filesOf } from '../../tools/jest/suites.mjs';
import { binOf, cleanClone, installTimeoutMs, run } from '../support/installed-package.mjs';

jest.setTimeout(2 * installTimeoutMs);

/** What npm and Jest have set for this run would lead the clone's tools to this checkout. */
const inherited = /^(JEST_|npm_(config_local_prefix|package_|lifecycle_|command)|INIT_CWD$|NODE_ENV$|BEFORE_RELEASE$)/;
const unset = Object.keys(process.env).filter((name) => inherited.test(name));
const env = Object.fromEntries(unset.map((name) => [name, undefined]));

let clone;
const nx = (...args) => run(join(binOf(clone), 'nx'), [...args, '--outputStyle=static'], clone, env);
const packagesOf = () =>
  ['packages', 'apps'].flatMap((parent) => readdirSync(join(clone, parent)).map((name) => `${parent}/${name}`));
const builtPackages = () => packagesOf().filter((folder) => existsSync(join(clone, folder, 'dist')));

/** Makes a change, and takes it back after `check`. */
async function withChange(change, check) {
  try {
    await change();
    await check();
  } finally {
    await run('git', ['checkout', '.'], clone);
    await run('git', ['clean', '-fd'], clone);
  }
}

beforeAll(async () => {
  clone = await cleanClone();
  await run('npm', ['ci', '--prefer-offline', '--no-audit', '--no-fund'], clone, env);
});

test('a package builds only itself and its imports, despite a syntax error elsewhere, and the cache restores it', () =>
  withChange(
    () => appendFileSync(join(clone, 'apps/tui/src/index.ts'), 'const = ;\n'),
    async () => {
      await nx('build', '@synod/cluster');
      expect(builtPackages()).toEqual(['packages/cluster', 'packages/kernel']);
      rmSync(join(clone, 'packages/cluster/dist'), { recursive: true });
      expect(await nx('build', '@synod/cluster')).toMatch(/@synod\/cluster:build.*cache/);
      expect(existsSync(join(clone, 'packages/cluster/dist/index.js'))).toBe(true);
    },
  ));

test('a wrong type in a source fails `typecheck`, and not `build`', () =>
  withChange(
    () => appendFileSync(join(clone, 'packages/kernel/src/text.ts'), "export const wrong: number = '';\n"),
    async () => {
      await nx('build', '@synod/kernel');
      await expect(nx('typecheck', '@synod/kernel')).rejects.toThrow('TS2322');
    },
  ));

test('`nx run-many -t build test` builds and tests every project of a fresh clone, and changes no file', async () => {
  await nx('run-many', '-t', 'build', 'test');

  expect(builtPackages()).toEqual(packagesOf());
  const tested = packagesOf().filter((folder) => filesOf('test', folder).length > 0);
  for (const project of ['tools', ...tested.map((folder) => `@synod/${basename(folder)}`)]) {
    const results = JSON.parse(readFileSync(join(clone, '.nx', 'results', `${project}.json`), 'utf8'));
    expect({ project, success: results.success }).toEqual({ project, success: true });
  }
  const report = await run(process.execPath, ['apps/cli/bin/synod.js', 'run', '--json'], clone, env);
  expect(JSON.parse(report).sets.length).toBeGreaterThan(0);
  expect(await run('git', ['status', '--porcelain'], clone)).toBe('');
});

test('the cache remembers a suite that has passed, but not one with a skipped test, and a named suite always runs', () => {
  const write = (call) =>
    writeFileSync(
      join(clone, 'e2e/workflow/workflow.test.mjs'),
      `import { test } from '@jest/globals';\n${call}('one', () => {});\n`,
    );
  const asTask = () => nx('run', 'e2e:e2e', '--suite=workflow', '--excludeTaskDependencies');
  const byName = () => run(process.execPath, ['tools/test.mjs', '--long', 'workflow'], clone, env);
  const resultsOfRun = () => readFileSync(join(clone, '.nx/results/suites/workflow.json'), 'utf8');
  return withChange(
    () => write('test'),
    async () => {
      await asTask();
      const first = resultsOfRun();
      expect(await byName()).toContain('1 passed, 0 failed');
      expect(resultsOfRun()).not.toBe(first);
      await asTask();
      expect(resultsOfRun()).toBe(first);

      // The sample suite gets a skipped test, which must keep it out of the cache.
      write('test.skip');
      await expect(asTask()).rejects.toThrow('does not count as passed');
      await expect(asTask()).rejects.toThrow('does not count as passed');
      await expect(byName()).rejects.toThrow('0 passed, 1 failed');
    },
  );
});

test('one command adds a package that passes all checks', () =>
  withChange(
    () => run('npm', ['run', 'new-package', '--', 'greeting'], clone, env),
    async () => {
      await nx('run-many', '-t', 'build', 'test', 'lint', 'typecheck', '-p', '@synod/greeting');
      await nx('lint', 'synod');
      expect(readFileSync(join(clone, 'package-lock.json'), 'utf8')).toContain('"@synod/greeting"');
    },
  ));
