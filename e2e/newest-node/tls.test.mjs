// Runs the tests of TLS and certificates on other versions of Node, whose TLS code and OpenSSL differ.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import { repository } from '../../tools/build/shipped.mjs';
import { testFilesIn } from '../../tools/jest/suites.mjs';

const timeoutMs = 20 * 60_000;

/** Each project's test files that make certificates, with the test CA or with `synod certs` and `synod init`. */
const projects = ['packages', 'apps']
  .flatMap((parent) => readdirSync(join(repository, parent)).map((name) => `${parent}/${name}`))
  .map((project) => ({
    project,
    files: testFilesIn(project)
      .map((file) => join(repository, file))
      .filter((file) => /\bTestCa\b|\bwriteCertificates?\b|'(certs|init)'/.test(readFileSync(file, 'utf8'))),
  }))
  .filter(({ files }) => files.length > 0);

/**
 * @param {string} spec the Node to install
 * @param {string} project
 * @param {string[]} files
 */
function expectToPass(spec, project, files) {
  const bin = condaPrograms(spec);
  const args = [join(repository, 'tools/jest/run.mjs'), '--runInBand', '--runTestsByPath', ...files];
  const { status, stderr } = spawnSync(join(bin, 'node'), args, {
    cwd: join(repository, project),
    env: { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH}` },
    encoding: 'utf8',
    timeout: timeoutMs,
  });
  if (status !== 0) throw new Error(`the tests failed or crashed on ${spec}:\n${stderr}`);
  expect(stderr).toContain(`Test Suites: ${files.length} passed`);
}

test('the tests of TLS are found', () => {
  expect(projects.map(({ project }) => project)).toEqual(
    expect.arrayContaining(['apps/cli', 'apps/kv-server', 'packages/rpc', 'packages/server']),
  );
});

(hasMicromamba ? describe : describe.skip)('with a Node from conda-forge (needs micromamba)', () => {
  test.each(projects)(
    'the TLS tests of $project pass on the newest Node',
    ({ project, files }) => expectToPass('nodejs', project, files),
    timeoutMs,
  );

  test(
    'servers start and use TLS on Node 26.1, the oldest supported one that conda-forge has',
    () => expectToPass('nodejs=26.1', 'packages/server', ['src/tls.slow.test.ts']),
    timeoutMs,
  );
});
