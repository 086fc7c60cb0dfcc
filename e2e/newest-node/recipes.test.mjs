// Runs the recipes for a replica on the newest Node.
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { repository } from '../../tools/build/shipped.mjs';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';

const timeoutMs = 10 * 60_000;
let folder;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-recipes-'));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(repository, join(folder, 'node_modules/synod'));
  const page = readFileSync(join(repository, 'docs/start/replica-recipes.md'), 'utf8');
  for (const [, code, name] of page.matchAll(/^```js\n(\/\/ (\S+).*?)^```/gms)) writeFileSync(join(folder, name), code);
  copyFileSync(new URL('recipe-trials.mjs', import.meta.url), join(folder, 'trials.mjs'));
});

afterAll(() => rmSync(folder, { recursive: true }));

function trial(name) {
  const node = join(condaPrograms('nodejs'), 'node');
  const { status, stdout, stderr } = spawnSync(node, ['trials.mjs', name], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 120_000,
  });
  if (status !== 0) throw new Error(`the trial failed:\n${stderr}`);
  return JSON.parse(stdout);
}

(hasMicromamba ? describe : describe.skip)('the recipe (needs micromamba)', () => {
  test(
    'for SQLite halts on a locked database, goes on after a restart, and reports a row that was changed by hand',
    () => {
      expect(trial('sqlite')).toEqual({
        refusals: ['the stock of nails does not allow that', 'expected { item, amount }'],
        halted: 'storage_failed',
        afterRestart: [70, 70, 70],
        afterRestore: 71,
        verdicts: [null, null, 'diverged'],
      });
    },
    timeoutMs,
  );

  test(
    'for a change of the schema rolls through the servers, and retries keep their first answers',
    () => {
      expect(trial('schema')).toEqual({
        answers: Array(4).fill(['taken', 'the stock of nails does not allow that']),
        rows: Array(3).fill({ item: 'nails', count: 6, price: 3 }),
        hasDiverged: false,
      });
    },
    timeoutMs,
  );

  test(
    'for effects sends each mail, although the receiver and the leader fail, and only from leaders',
    () => expect(trial('outbox')).toEqual({ mails: ['first', 'second'], areLeaders: true, senders: 2 }),
    timeoutMs,
  );

  test(
    'for waiting sees a command and a restore, and ends with its signal',
    () => expect(trial('changes')).toEqual({ byCommand: 1, byRestore: 41, aborted: 'AbortError' }),
    timeoutMs,
  );
});
