import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import { repository } from '../../tools/build/shipped.mjs';
import { tiers } from '../../tools/jest/suites.mjs';

(hasMicromamba ? test : test.skip)('actionlint accepts the GitHub workflows (needs micromamba)', () => {
  const actionlint = join(condaPrograms('actionlint'), 'actionlint');
  const { status, stdout, stderr } = spawnSync(actionlint, { cwd: repository, encoding: 'utf8' });
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: '' });
});

test("macOS and Windows run `npm test`, and then the README's first program", () => {
  const workflow = parse(readFileSync(join(repository, '.github/workflows/checks.yml'), 'utf8'));
  /** @type {{ 'runs-on': string, strategy: { matrix: { os: string[] } }, steps: { run?: string }[] }} */
  const job = workflow.jobs.laptops;
  expect(job['runs-on']).toBe('${{ matrix.os }}');
  expect(job.strategy.matrix.os).toEqual(['macos-latest', 'windows-latest']);

  const testFile = 'e2e/readme/first-program.test.mjs';
  const commands = job.steps.flatMap(({ run }) => run ?? []);
  expect(commands).toEqual(['npm test', `node tools/jest/run.mjs --runTestsByPath ${testFile}`]);
  expect(existsSync(join(repository, testFile))).toBe(true);
});

test('each suite of the gate and each nightly suite has one job', () => {
  const { jobs } = parse(readFileSync(join(repository, '.github/workflows/checks.yml'), 'utf8'));
  const [, script] = /<<'END'\n(.*)^END$/ms.exec(jobs.suites.steps.at(-1).run);
  const { stdout } = spawnSync(process.execPath, ['--input-type=module'], { cwd: repository, input: script });
  const onUbuntu = JSON.parse(String(stdout).replace('long=', ''));
  const all = [...onUbuntu, ...jobs.debian.strategy.matrix.suite];
  expect(all.toSorted()).toEqual([...tiers.gate, ...tiers.nightly].toSorted());
});
