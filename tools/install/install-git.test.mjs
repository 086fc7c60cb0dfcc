// The root package, installed from a git URL. Each test builds the whole project.
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, jest, test } from '@jest/globals';
import { condaPrograms, hasMicromamba } from './conda.mjs';
import {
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
} from './installed-package.mjs';
import { repository } from '../build/shipped.mjs';

jest.setTimeout(installTimeoutMs);

const copy = join(scratch, 'repository');
const url = `git+${pathToFileURL(copy).href}`;

// A new repository with the files as they are now, committed or not.
beforeAll(async () => {
  const files = await run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], repository);
  for (const file of files.split('\0')) {
    if (file && existsSync(join(repository, file))) cpSync(join(repository, file), join(copy, file));
  }
  const settings = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
  for (const args of [['init'], ['add', '-A'], [...settings, 'commit', '-qm', 'Test']]) await run('git', args, copy);
});

test('pnpm installs libraries and commands that work', async () => {
  const [env, project] = [await packageManager(pnpm), newProject()];
  const commit = (await run('git', ['rev-parse', 'HEAD'], copy)).trim();
  const builds = [`synod@${url}#${commit}`, 'classic-level', 'protobufjs'].map((name) => `--allow-build=${name}`);
  await run('pnpm', ['add', ...builds, url], project, env);
  await tryProject(project);
});

(hasMicromamba ? test : test.skip)('npm 12 installs libraries and commands that work (needs micromamba)', async () => {
  const env = await packageManager('npm@12.2.3', condaPrograms('nodejs'));
  expect(await run('npm', ['--version'], scratch, env)).toMatch(/^12\./);
  await tryProject(await npmInstall(['--allow-git=root', url], env), env);
});

test('the npm of this machine installs libraries and commands that work', async () => {
  await tryProject(await npmInstall(['--allow-git=root', url]));
});

test('the commands work after a global install', async () => {
  await tryCommands(await npmInstallGlobally('--allow-git=root', url));
});
