// The tarball of the root package: installed globally, on the newest Node, and by other package managers than npm.
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { Pty } from '@synod/pty';
import { repository } from '../../tools/build/shipped.mjs';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import {
  binOf,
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
  tarball = packRoot();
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

test("beside React 18 and legacy-peer-deps, the manual's remedy repairs the terminal UI", async () => {
  const page = readFileSync(join(repository, 'docs/start/installing.md'), 'utf8');
  const [, remedy] = /`legacy-peer-deps`.*?`(--.*?)`/.exec(page);
  const project = await npmInstall(['--legacy-peer-deps', '--save-exact', 'react@18.3.1', tarball]);
  const flags = ['--legacy-peer-deps', '--prefer-offline', '--no-audit', '--no-fund'];
  await run('npm', ['uninstall', 'synod', ...flags], project);
  await run('npm', ['install', remedy, tarball, ...flags], project);
  const args = ['up', '--tokens', '--no-ledger'];
  const pty = new Pty(join(binOf(project), 'synod'), args, { directory: project, env: { HOME: project } });
  try {
    await pty.shows('never written');
    pty.press('q');
    expect(await pty.exit).toMatchObject({ exitCode: 0 });
  } finally {
    pty.kill();
  }
});

test('a project keeps React 19.2 although its range allows a later one, which its react-dom would refuse', async () => {
  const project = await npmInstall(['react@19.2.0']);
  await run('npm', ['install', tarball, '--prefer-offline', '--no-audit', '--no-fund'], project);
  const { version } = JSON.parse(readFileSync(join(project, 'node_modules/react/package.json'), 'utf8'));
  expect(version).toBe('19.2.0');
});

describe('in a project with React 19.0.0', () => {
  let project;
  let pty;
  beforeAll(async () => {
    project = await npmInstall(['--save-exact', 'react@19.0.0', tarball]);
  });
  afterEach(() => pty.kill());

  function openTerminal() {
    const args = ['up', '--tokens', '--no-ledger'];
    // The rows must hold an error with its stack, whose paths are long.
    pty = new Pty(join(binOf(project), 'synod'), args, { rows: 60, directory: project, env: { HOME: project } });
  }

  test('the terminal UI works, and the project keeps its React', async () => {
    const { version } = JSON.parse(readFileSync(join(project, 'node_modules/react/package.json'), 'utf8'));
    expect(version).toBe('19.0.0');
    openTerminal();
    await pty.shows('never written');
    pty.press('e');
    await pty.shows('[e Events');
    pty.press('q');
    expect(await pty.exit).toMatchObject({ exitCode: 0 });
  });

  test('a crash of the first render restores the terminal, prints the error and exits with 1', async () => {
    // The hooks of a second React fail.
    symlinkSync(join(repository, 'node_modules/react'), join(project, 'node_modules/synod/dist/node_modules/react'));
    openTerminal();
    expect(await pty.exit).toMatchObject({ exitCode: 1 });
    await pty.shows('Cannot read properties of null');
    expect(pty.isAlternate).toBe(false);
  });
});
