// Programs that were written for a release still compile and run: its README examples and its tests of the public API
// are taken from git, and meet today's built packages.
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { onFreePorts } from '../../tools/docs/example-on-free-ports.mjs';
import { jest, nodeFlags } from '../../tools/jest/command.mjs';
import jestConfig from '../../tools/jest/jest.config.mjs';
import { namesOf } from '../../tools/jest/suites.mjs';
import { buildRelease } from './build.mjs';
import { compileErrors, differences, repairs } from './programs-that-differ.mjs';
import { extractPublicTests } from './public-tests.mjs';
import { builtReleases, releases } from './releases.mjs';

const repository = fileURLToPath(new URL('../..', import.meta.url));
const tsc = join(repository, 'node_modules/typescript/bin/tsc');
const limitMs = 30 * 60_000;

/** These tests are compiled, but take too long to run. Today's versions of them run in the other suites. */
const slow = [
  /simulat|scenarios|lying-disk|returning-disk|slow-|bounded|linearizability/,
  /^(apps\/(paxos-server|register-server|tui)|packages\/(paxos|pty|register|server))\//,
  /^apps\/cli\/.*(terminal|signals|three-faces|recovery|record|nemesis|local-servers|newcomer|\/up[.-])/,
  /^apps\/kv-server\/e2e\/(etcd|same-answers|operating|examples|check-perf)/,
  /^packages\/client\/.*(failures|giving-up|no-majority|patience|timeouts|proxy)/,
];

/** What must be among the tests that pass, if the release has it. The client's tests are in the server's folder. */
const represented = ['packages/replica', 'packages/client', 'apps/kv-server', 'apps/cli'];

/**
 * A test file runs once for each of its versions, in the newest release that has it. Earlier releases with the same text
 * take the results from here. So a new release adds only the files that it has changed.
 */
const resultsByVersion = new Map();
/** The texts of the examples that have run, for the same purpose. */
const triedExamples = new Set();

describe.each(releases.toReversed())('what was written for %s', (release) => {
  let root;
  let projects;
  let examples;
  let tests;

  beforeAll(async () => {
    root = realpathSync(mkdtempSync(join(tmpdir(), 'synod-programs-')));
    await succeed('git', ['archive', '--output', join(root, 'release.tar'), release], repository);
    await succeed('tar', ['-xf', 'release.tar'], root);
    projects = ['packages', 'apps'].flatMap((parent) => readdirSync(join(root, parent)).map((it) => `${parent}/${it}`));
    for (const { file, edits } of repairs[release] ?? []) repair(join(root, file), edits);
    tests = extractPublicTests(root, projects);
    examples = await extractExamples(root, ['.', ...projects]);
    linkToToday(root, projects);
    linkOwnLibraries(root, release);
  }, limitMs);

  afterAll(() => rmSync(root, { recursive: true, force: true }));

  test(
    'compiles: the README examples and the tests of the public API',
    async () => {
      const files = [...examples.map(({ file }) => file), ...tests];
      const compilerOptions = {
        composite: false,
        declaration: false,
        declarationMap: false,
        customConditions: [],
        typeRoots: ['own-types'],
      };
      writeFileSync(
        join(root, 'tsconfig.json'),
        JSON.stringify({ extends: './tsconfig.base.json', compilerOptions, files, include: [] }),
      );
      const { error, output } = await run(process.execPath, [tsc, '--noEmit', '--pretty', 'false'], root);
      const errors = output.split('\n').filter((line) => /^\S/.test(line));
      expect(errors).toEqual(compileErrors[release] ?? []);
      expect(error === null).toBe(errors.length === 0);
    },
    limitMs,
  );

  test(
    'runs: the README examples',
    async () => {
      const files = examples.map(({ file }) => file);
      const flags = ['--ignoreConfig', '--noCheck', '--noResolve', '--module', 'nodenext', '--target', 'es2023'];
      await succeed(process.execPath, [tsc, ...flags, ...files], root);
      for (const { file, project, code } of examples) {
        if (triedExamples.has(code)) continue;
        triedExamples.add(code);
        const [script, folder] = [join(root, file.replace(/ts$/, 'js')), mkdtempSync(join(root, 'example-'))];
        const isServer = project === '.' && readFileSync(script, 'utf8').includes('startReplica');
        if (isServer) expect(await playCluster(script, folder)).toEqual(['1', '2', '3']);
        else await succeed(process.execPath, [script], folder);
      }
      expect(examples.length).toBeGreaterThanOrEqual(projects.length);
    },
    limitMs,
  );

  test(
    'runs: the tests of the public API',
    async () => {
      const quick = tests.filter((file) => !slow.some((pattern) => pattern.test(file)));
      const versionOf = (file) => `${file}\n${readFileSync(join(root, file), 'utf8')}`;
      const changed = quick.filter((file) => !resultsByVersion.has(versionOf(file)));
      for (const suite of await runTests(root, changed)) {
        resultsByVersion.set(versionOf(relative(root, suite.name)), resultsOf(root, suite));
      }
      const results = quick.flatMap((file) => resultsByVersion.get(versionOf(file)));
      const failures = results.filter(({ status }) => status === 'failed').map(({ name, message }) => [name, message]);
      expectOnlyReviewed(failures, differences[release]);
      const passed = results.filter(({ status }) => status === 'passed');
      const isMissing = (project) => projects.includes(project) && !passed.some(({ name }) => name.startsWith(project));
      expect(represented.filter(isMissing)).toEqual([]);
    },
    limitMs,
  );
});

/** Runs test files without their large tests, and returns Jest's report on each file. */
async function runTests(root, files) {
  if (files.length === 0) return [];
  // Without the condition `@synod/source`, imports resolve to the built files that users get.
  const config = { ...jestConfig, rootDir: root, testEnvironmentOptions: {}, transformIgnorePatterns: ['\\.js$'] };
  const report = join(root, 'report.json');
  const flags = ['--config', JSON.stringify(config), '--maxWorkers=2', '--json', '--outputFile', report];
  const selection = ['-t', namesOf('test').source, '--runTestsByPath', ...files];
  const { output } = await run(process.execPath, [...nodeFlags, jest, ...flags, ...selection], root);
  if (!existsSync(report)) throw new Error(output);
  return JSON.parse(readFileSync(report, 'utf8')).testResults;
}

function repair(file, edits) {
  for (const [before, after] of edits) {
    const parts = readFileSync(file, 'utf8').split(before);
    if (parts.length !== 2) throw new Error(`${file} has "${before}" ${parts.length - 1} times, and not once`);
    writeFileSync(file, parts.join(after));
  }
}

/** Writes the first TypeScript block of each README to a file. The later blocks are fragments. */
async function extractExamples(root, projects) {
  const examples = [];
  mkdirSync(join(root, 'readme'));
  for (const project of projects) {
    const code = /^```ts\n(.*?)^```/ms.exec(readFileSync(join(root, project, 'README.md'), 'utf8'))?.[1];
    if (code === undefined) continue;
    const file = `readme/${project === '.' ? 'root' : project.replace('/', '-')}.ts`;
    writeFileSync(join(root, file), await onFreePorts(code));
    examples.push({ project, file, code });
  }
  return examples;
}

/** Makes the names and commands of the packages lead to today's. */
function linkToToday(root, projects) {
  symlinkSync(join(repository, 'node_modules'), join(root, 'node_modules'));
  // From 0.5.0 on, the README and the examples use the root package `synod`, which finds itself by its name.
  symlinkSync(join(repository, 'dist'), join(root, 'dist'));
  for (const project of projects) {
    // With `exports`, a package would resolve its own name to itself.
    const manifest = join(root, project, 'package.json');
    writeFileSync(manifest, JSON.stringify({ ...JSON.parse(readFileSync(manifest, 'utf8')), exports: undefined }));
    symlinkSync(join(repository, project, 'dist'), join(root, project, 'dist'));
    if (!existsSync(join(root, project, 'bin'))) continue;
    rmSync(join(root, project, 'bin'), { recursive: true });
    symlinkSync(join(repository, project, 'bin'), join(root, project, 'bin'));
  }
}

/**
 * The tests keep the versions of other libraries for which they were written, where today's differ in their API. A
 * release that is not built takes them from the next one that is.
 */
function linkOwnLibraries(root, release) {
  const built = releases.slice(releases.indexOf(release)).find((later) => builtReleases.includes(later));
  const ownModules = join(buildRelease(built), 'node_modules');
  for (const parent of ['packages', 'apps']) {
    const modules = join(root, parent, 'node_modules');
    mkdirSync(modules);
    for (const library of ['fast-check', 'prom-client']) symlinkSync(join(ownModules, library), join(modules, library));
  }
  symlinkSync(join(ownModules, '@types'), join(root, 'own-types'));
}

/** Up to 0.3.0, the root's example is one server of three, which prints a number and keeps running. Returns the numbers, sorted. */
async function playCluster(script, cwd) {
  const children = ['S1', 'S2', 'S3'].map((id) => execFile(process.execPath, [script, id], { cwd }));
  const ends = children.map((child) => new Promise((resolve) => child.once('close', resolve)));
  const firstOutput = (child, i) =>
    new Promise((resolve) => {
      child.stdout.once('data', (text) => resolve(text.trim()));
      void ends[i].then((code) => resolve(`exited with ${code}`));
    });
  const printed = await Promise.all(children.map(firstOutput));
  for (const child of children) child.kill('SIGKILL');
  await Promise.all(ends);
  return printed.sort();
}

/** The outcome of each test in one file of Jest's report. A file that fails as a whole counts as one failed test. */
function resultsOf(root, { name, status, message, assertionResults }) {
  const file = relative(root, name);
  const results = assertionResults.map((result) => ({
    name: `${file}: ${result.fullName}`,
    status: result.status,
    message: result.failureMessages.join('\n'),
  }));
  const isExplained = status !== 'failed' || results.some((result) => result.status === 'failed');
  return isExplained ? results : [...results, { name: file, status, message }];
}

/** Fails for each failure in `found` (name and message) that the list lacks, and for each entry that no longer differs. */
function expectOnlyReviewed(found, reviewed) {
  const listed = reviewed.flatMap(({ file, tests, isRace }) => tests.map((it) => ({ name: `${file}: ${it}`, isRace })));
  const unexpected = found.filter(([name]) => !listed.some((entry) => entry.name === name));
  const same = listed.filter((entry) => !entry.isRace && !found.some(([name]) => name === entry.name));
  expect({
    unexpected: unexpected.map(([name, message]) => `${name}\n${stripVTControlCharacters(message)}`),
    noLongerDifferent: same.map(({ name }) => name),
  }).toEqual({ unexpected: [], noLongerDifferent: [] });
}

function run(command, args, cwd) {
  return new Promise((resolve) => {
    execFile(command, args, { cwd, maxBuffer: 1 << 28, timeout: limitMs }, (error, stdout, stderr) =>
      resolve({ error, output: stdout + stderr }),
    );
  });
}

async function succeed(command, args, cwd) {
  const { error, output } = await run(command, args, cwd);
  if (error) throw new Error(`${command} ${args.join(' ')} ended with ${error.signal ?? error.code}:\n${output}`);
}
