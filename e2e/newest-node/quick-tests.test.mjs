// The README promises that `npm test` passes on every newer Node, whose streams and other modules change.
import { spawnSync } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { repository } from '../../tools/build/shipped.mjs';
import { readOutcome, resultsFile } from '../../tools/jest/results.mjs';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';

const timeoutMs = 20 * 60_000;

(hasMicromamba ? test : test.skip)(
  'the quick tests pass on the newest Node (needs micromamba)',
  () => {
    const bin = condaPrograms('nodejs');
    // `npm test` itself would install the dependencies again for that Node, while other tests use them.
    const { status, stderr } = spawnSync(join(bin, 'node'), ['tools/jest/run.mjs', '--suite=test'], {
      cwd: repository,
      env: { ...process.env, PATH: `${bin}${delimiter}${process.env['PATH']}` },
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
      timeout: timeoutMs,
    });
    if (status !== 0) throw new Error(`the tests failed or crashed:\n${stderr}`);
    const { passed, failures } = readOutcome('test', resultsFile('test'));
    expect(failures).toEqual([]);
    expect(passed).toBeGreaterThan(0);
  },
  timeoutMs,
);
