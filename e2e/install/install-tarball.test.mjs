// The tarball of the root package: installed globally, on the newest Node, and by other package managers than npm.
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { beforeAll, expect, jest, test } from '@jest/globals';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import {
  installTimeoutMs,
  newProject,
  npmInstall,
  npmInstallGlobally,
  packageManager,
  packRoot,
  pnpm,
  run,
  tryCommands,
  tryProject,
} from '../support/installed-package.mjs';

jest.setTimeout(installTimeoutMs);

let tarball;
beforeAll(async () => {
  tarball = await packRoot();
});

test('the commands work after a global install', async () => {
  await tryCommands(await npmInstallGlobally(tarball));
});

(hasMicromamba ? test : test.skip)('libraries and commands work on the newest Node (needs micromamba)', async () => {
  const bin = condaPrograms('nodejs');
  const env = { PATH: bin + delimiter + process.env.PATH };
  const project = await npmInstall([tarball]);
  expect(await run('node', ['-p', 'process.execPath'], project, env)).toContain(bin);
  await tryProject(project, env);
});

test('pnpm installs libraries and commands that work', async () => {
  const [env, project] = [await packageManager(pnpm), newProject()];
  await run('pnpm', ['add', '--allow-build=classic-level', '--allow-build=protobufjs', tarball], project, env);
  await tryProject(project);
});

test('Yarn with node_modules installs libraries and commands that work', async () => {
  const [env, project] = [await packageManager('@yarnpkg/cli-dist@4.19.0'), newProject()];
  writeFileSync(join(project, '.yarnrc.yml'), 'nodeLinker: node-modules\n');
  await run('yarn', ['add', `synod@${tarball}`], project, env);
  await tryProject(project);
});
