// The tarball of the root package in the toolchains of its users. All tests share one installation of toolchains/project.
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { onFreePorts } from '../../tools/docs/example-on-free-ports.mjs';
import { binOf, installTimeoutMs, packRoot, run, scratch } from '../support/installed-package.mjs';
import { otherRuntimes } from '../support/other-runtimes.mjs';
import { repository } from '../../tools/build/shipped.mjs';

jest.setTimeout(installTimeoutMs);

const template = join(repository, 'e2e', 'toolchains', 'project');
const project = join(scratch, 'project');

const manifest = {
  private: true,
  dependencies: {
    '@nestjs/cli': '11.0.24',
    '@nestjs/common': '11.2.14',
    '@nestjs/core': '11.2.14',
    '@nestjs/testing': '11.2.14',
    '@types/jest': '30.0.0',
    '@types/node': '26.6.13',
    ...otherRuntimes.manifest.dependencies,
    esbuild: '0.28.2',
    jest: '30.5.2',
    'reflect-metadata': '0.2.2',
    rxjs: '7.8.2',
    'ts-jest': '29.4.15',
    'ts-loader': '9.5.4',
    typescript: '5.9.3',
    vitest: '3.2.7',
  },
  allowScripts: otherRuntimes.manifest.allowScripts,
  // As `nest new` writes it.
  jest: {
    moduleFileExtensions: ['js', 'json', 'ts'],
    rootDir: 'src',
    testRegex: '.*\\.spec\\.ts$',
    transform: { '^.+\\.(t|j)s$': 'ts-jest' },
    testEnvironment: 'node',
  },
};

const env = otherRuntimes.env(scratch);
const tool = (name, ...args) => run(join(binOf(project), name), args, project, env);
const node = (...args) => run(process.execPath, args, project, env);

beforeAll(async () => {
  cpSync(template, project, { recursive: true });
  writeFileSync(join(project, 'package.json'), JSON.stringify(manifest));
  await run('npm', ['install', packRoot(), '--prefer-offline', '--no-audit', '--no-fund'], project);
});

beforeEach(async () => {
  const scenarios = readFileSync(join(template, 'src', 'scenarios.ts'), 'utf8');
  writeFileSync(join(project, 'src', 'scenarios.ts'), await onFreePorts(scenarios));
});

describe('a NestJS project', () => {
  test.each(['tsc', 'webpack'])('builds with %s, takes a lock and runs a schedule', async (builder) => {
    await tool('nest', 'build', '--builder', builder);
    expect(await node('dist/main.js')).toMatch(/^reported with the token 2\n\S+\.000Z\n$/);
  });

  test('passes its tests in CommonJS Jest, with all files in one process', async () => {
    const options = ['--runInBand', '--json', '--testTimeout=120000', `--cacheDirectory=${join(scratch, 'jest')}`];
    expect(JSON.parse(await tool('jest', ...options))).toMatchObject({ success: true, numPassedTestSuites: 2 });
  });
});

test('stores work under the fake timers of Vitest', async () => {
  const report = await tool('vitest', 'run', 'fake-timers.spec.mjs', '--reporter=json', '--testTimeout=120000');
  expect(JSON.parse(report)).toMatchObject({ success: true, numPassedTests: 7 });
});

test.each([
  ['node10', 'commonjs'],
  ['node16', 'node16'],
  ['nodenext', 'nodenext'],
  ['bundler', 'preserve'],
])('a CommonJS project compiles under the module resolution %s', async (resolution, module) => {
  // Without `skipLibCheck`, which would let a type that is not found become `any`.
  const options = ['--noEmit', '--strict', '--esModuleInterop', '--target', 'es2022', '--types', 'node'];
  await tool('tsc', ...options, '--moduleResolution', resolution, '--module', module, 'src/scenarios.ts');
});

describe('`require` and `import` give one copy', () => {
  const comparisons = ['kv', 'replica', 'client'].map(
    (name) =>
      `import('synod/${name}').then((it) => console.log('%s', it.SynodError === require('synod/${name}').SynodError));`,
  );
  const allEqual = 'true\n'.repeat(comparisons.length);
  beforeAll(() => writeFileSync(join(project, 'copies.cjs'), comparisons.join('\n')));

  test('in Node', async () => {
    expect(await node('copies.cjs')).toBe(allEqual);
  });

  test('in a bundle', async () => {
    const external = ['--external:classic-level', '--external:fs-native-extensions'];
    await tool('esbuild', 'copies.cjs', '--bundle', '--platform=node', '--outfile=copies-bundle.cjs', ...external);
    expect(await node('copies-bundle.cjs')).toBe(allEqual);
  });

  test('in Bun and Deno', async () => {
    expect(await tool('bun', 'copies.cjs')).toBe(allEqual);
    expect(await tool('deno', 'run', '-A', 'copies.cjs')).toBe(allEqual);
  });
});

describe('the scenarios pass', () => {
  const page = readFileSync(join(repository, 'docs', 'start', 'installing.md'), 'utf8');
  const section = page.split(/^## /m).find((text) => text.startsWith('Bundlers'));
  const recipes = [...section.matchAll(/```sh\n([^]*?)```/g)].map(([, script], index) => [index + 1, script]);

  test.each(recipes)('in the bundle of recipe %i of installing.md', async (_number, script) => {
    expect(await run('sh', ['-ec', script], project, env)).toBe('passed\n');
  });

  test('on Bun, with the warning that Node cannot read what `structuredCodec` writes there', async () => {
    expect(await tool('bun', 'app.ts')).toBe('passed SYNOD_UNPORTABLE_CODEC\n');
  });

  test('on Deno, with the warning of a weak lock', async () => {
    expect(await tool('deno', 'run', '-A', 'app.ts')).toBe('passed SYNOD_WEAK_LOCK\n');
  });
});
