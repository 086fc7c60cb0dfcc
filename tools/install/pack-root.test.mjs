// The root package, installed from its tarball into an empty project. install-*.test.mjs try the other ways to install it.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import {
  binOf,
  commands,
  expectStatedSize,
  installTimeoutMs,
  npmInstall,
  packRoot,
  printed,
  run,
  tryCommands,
  tryLibraries,
  writeProgram,
} from './installed-package.mjs';
import { examplePrograms, tryExample, tryReadmeProgram, tryTokensScript } from './installed-examples.mjs';
import { repository, shippedWorkspaces } from '../build/shipped.mjs';

const root = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));

test('the root package has the commands and exactly the third-party dependencies of its workspaces', () => {
  const needed = shippedWorkspaces().flatMap(({ manifest }) => Object.entries(manifest.dependencies ?? {}));
  const list = (entries) => [...new Set(entries.map((entry) => entry.join('@')))].sort();
  expect(list(Object.entries(root.dependencies))).toEqual(list(needed.filter(([name]) => !name.startsWith('@synod/'))));
  expect(Object.keys(root.bin).sort()).toEqual(commands.toSorted());
});

describe('installed from the tarball (large)', () => {
  let project;
  beforeAll(async () => {
    project = await npmInstall([await packRoot()]);
  }, installTimeoutMs);

  test('the package has the size that the manual states', () => expectStatedSize(project, 'synod'));

  test('a typed program uses replica, client and kv, which share one SynodError, and every entry point loads', () =>
    tryLibraries(project));

  test('the commands work in the project', () => tryCommands(binOf(project)));

  test.each(examplePrograms)('examples/%s runs in the project', (program) => tryExample(project, program));

  test('examples/tokens.sh runs in the project', () => tryTokensScript(project));

  test("the README's program prints what the README shows", () => tryReadmeProgram(project));

  test('a CommonJS bundle starts a replica and submits a command', async () => {
    await writeProgram(project);
    const external = ['--external:classic-level', '--external:fs-native-extensions'];
    const options = ['--bundle', '--platform=node', '--format=cjs', '--outfile=bundle.cjs', ...external];
    await run(join(binOf(repository), 'esbuild'), ['main.ts', ...options], project);
    expect(await run('node', ['bundle.cjs', 'bundle-data'], project)).toBe(printed);
  });
});
