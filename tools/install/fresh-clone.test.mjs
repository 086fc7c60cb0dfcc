// The command with which an Nx workspace is used, in a clone that has only installed its dependencies.
import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { filesOf, projects } from '../jest/suites.mjs';
import { binOf, cleanClone, installTimeoutMs, run } from './installed-package.mjs';

jest.setTimeout(2 * installTimeoutMs);

/** What npm, Nx and Jest have set for this run would lead the clone's tools to this checkout. */
const inherited =
  /^(NX_|JEST_|npm_(config_local_prefix|package_|lifecycle_|command)|INIT_CWD$|NODE_ENV$|BEFORE_RELEASE$)/;
const unset = Object.keys(process.env).filter((name) => inherited.test(name));
const env = Object.fromEntries(unset.map((name) => [name, undefined]));

const nameOf = (project) => (project === 'tools' ? project : `@synod/${basename(project)}`);

test('`nx run-many -t build test` builds and tests every project of a fresh clone, and changes no file', async () => {
  const clone = await cleanClone();
  await run('npm', ['ci', '--prefer-offline', '--no-audit', '--no-fund'], clone, env);
  expect(existsSync(join(clone, 'packages', 'kernel', 'dist'))).toBe(false);

  const output = await run(join(binOf(clone), 'nx'), ['run-many', '-t', 'build', 'test'], clone, env);

  const builds = projects.filter((project) => project !== 'tools').map((project) => `${nameOf(project)}:build`);
  expect(builds.filter((task) => !output.includes(task))).toEqual([]);
  for (const project of projects.filter((it) => filesOf('test', it).length > 0)) {
    const results = JSON.parse(readFileSync(join(clone, '.nx', 'results', `${nameOf(project)}.test.json`), 'utf8'));
    expect({ project, success: results.success }).toEqual({ project, success: true });
  }
  const report = await run(process.execPath, ['apps/cli/bin/synod.js', 'run', '--json'], clone, env);
  expect(JSON.parse(report).sets.length).toBeGreaterThan(0);
  expect(await run('git', ['status', '--porcelain'], clone)).toBe('');
});
