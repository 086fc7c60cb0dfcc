// The root package, installed from a git URL in other ways than the suite `install` tries. Each test builds the whole project.
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, jest, test } from '@jest/globals';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import {
  cleanClone,
  installTimeoutMs,
  newProject,
  npmInstall,
  npmInstallGlobally,
  packageManager,
  pnpm,
  run,
  scratch,
  tryCommands,
  tryProject,
} from '../support/installed-package.mjs';

jest.setTimeout(installTimeoutMs);

let copy;
let url;
beforeAll(async () => {
  copy = await cleanClone();
  url = `git+${pathToFileURL(copy).href}`;
});

test('pnpm installs libraries and commands that work', async () => {
  const env = await packageManager(pnpm);
  const project = newProject();
  const commit = (await run('git', ['rev-parse', 'HEAD'], copy)).trim();
  const builds = [`synod@${url}#${commit}`, 'classic-level', 'protobufjs'].map((name) => `--allow-build=${name}`);
  await run('pnpm', ['add', ...builds, url], project, env);
  await tryProject(project);
});

// npm 12 needs a newer Node from conda-forge, so this test is skipped without micromamba.
(hasMicromamba ? test : test.skip)('npm 12 installs libraries and commands that work (needs micromamba)', async () => {
  const env = await packageManager('npm@12.2.3', condaPrograms('nodejs'));
  expect(await run('npm', ['--version'], scratch, env)).toMatch(/^12\./);
  await tryProject(await npmInstall(['--allow-git=root', url], env), env);
});

test('the commands work after a global install', async () => {
  await tryCommands(await npmInstallGlobally('--allow-git=root', url));
});
