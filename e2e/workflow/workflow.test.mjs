import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import { repository } from '../../tools/build/shipped.mjs';

(hasMicromamba ? test : test.skip)('actionlint accepts the GitHub workflows (needs micromamba)', () => {
  const actionlint = join(condaPrograms('actionlint'), 'actionlint');
  const { status, stdout, stderr } = spawnSync(actionlint, { cwd: repository, encoding: 'utf8' });
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: '' });
});
