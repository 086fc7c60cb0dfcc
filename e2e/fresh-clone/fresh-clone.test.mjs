// The commands with which an Nx workspace is used, in a clone that has only installed its dependencies.
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeAll, expect, jest, test } from '@jest/globals';
import { filesOf } from '../../tools/jest/suites.mjs';
import { binOf, cleanClone, installTimeoutMs, run } from '../support/installed-package.mjs';

jest.setTimeout(2 * installTimeoutMs);

/** What npm and Jest have set for this run would lead the clone's tools to this checkout. */
const inherited = /^(JEST_|npm_(config_local_prefix|package_|lifecycle_|command)|INIT_CWD$|NODE_ENV$)/;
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

test('the gate skips what has passed on the same files, and repeats what has failed, skipped a test or changed', () => {
  const write = (suite, body) =>
    writeFileSync(join(clone, `e2e/${suite}/${suite}.test.mjs`), `import { test } from '@jest/globals';\n${body}\n`);
  const long = (args = [], variables = {}) =>
    run('npm', ['run', 'test:long', '--', ...args], clone, { ...env, ...variables }).catch(({ message }) => message);
  const suitesRunBy = async (...args) => (await long(...args)).match(/(?<=^> )(workflow|dashboard)$/gm) ?? [];
  const failsOnRequest = "test('one', () => { if (process.env.FAIL) throw new Error('as requested'); });";

  function shrinkGate() {
    const file = join(clone, 'tools/jest/suites.mjs');
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^ {2}gate: .*/m, "gate: ['workflow', 'dashboard'],"));
    write('workflow', failsOnRequest);
    write('dashboard', "test('one', () => {});");
  }

  return withChange(shrinkGate, async () => {
    expect(await long(['workflow'])).toMatch(/^workflow +has not run$.*^workflow +ok +[\d.]+ min +Node \d/ms);
    expect(await suitesRunBy()).toEqual(['dashboard']);
    expect(await suitesRunBy()).toEqual([]);

    expect(await long(['workflow'], { FAIL: '1' })).toContain('0 passed, 1 failed');
    expect(await long()).toMatch(/^workflow +FAILED .*^> workflow$.*^1 passed, 0 failed$/ms);

    write('dashboard', "test.skip('one', () => {});");
    expect(await suitesRunBy(['workflow'], { SEEDS: '1' })).toEqual(['workflow']);
    expect(await suitesRunBy()).toEqual(['workflow', 'dashboard']);
    expect(await long()).toMatch(/^dashboard +skipped .*^> dashboard$.*^0 passed, 1 failed$/ms);
  });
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
