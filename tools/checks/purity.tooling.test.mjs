// The cores must be deterministic and do no IO; the lint rules that say so are seen to fail on each way around them.
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { repository } from '../build/shipped.mjs';

const programs = join(repository, 'node_modules', '.bin');

/** The rules that `code` would break at `path`. It is linted in a folder of its own, with the repository's rules. */
function brokenRules(path, code) {
  const folder = mkdtempSync(join(tmpdir(), 'synod-lint-'));
  try {
    copyFileSync(join(repository, '.oxlintrc.json'), join(folder, '.oxlintrc.json'));
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), code);
    const env = { ...process.env, OXLINT_TSGOLINT_PATH: join(programs, 'tsgolint') };
    const options = { cwd: folder, env, encoding: 'utf8' };
    const { stdout } = spawnSync(join(programs, 'oxlint'), ['--format=json', path], options);
    return JSON.parse(stdout).diagnostics.map((diagnostic) => diagnostic.code ?? diagnostic.message);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const cores = ['packages/register/src/core.ts', 'packages/paxos/src/core.ts', 'packages/ledger/src/core.ts'];
const restrictedGlobal = 'eslint(no-restricted-globals)';
const restrictedProperty = 'eslint(no-restricted-properties)';
const restrictedImport = 'eslint(no-restricted-imports)';
const impurities = [
  ['export const now = Date.now();', restrictedGlobal],
  ['export const now = performance.now();', restrictedGlobal],
  ['export const chance = Math.random();', restrictedProperty],
  ['export const timer = setTimeout(() => 0, 1);', restrictedGlobal],
  ['export const turn = setImmediate(() => 0);', restrictedGlobal],
  ['export const secret = process.env.SECRET;', restrictedGlobal],
  ['export async function later() {}', 'oxc(no-async-await)'],
  ['export const later = async () => 1;', 'oxc(no-async-await)'],
  ['export const later = await Promise.resolve(1);', 'node(no-top-level-await)'],
  ['export const later = new Promise<void>(() => {});', 'promise(avoid-new)'],
  ["import { readFileSync } from 'node:fs'; export const text = readFileSync('x');", restrictedImport],
  ["import { readFile } from 'node:fs/promises'; export const text = readFile('x');", restrictedImport],
  ["import { randomBytes } from 'node:crypto'; export const bytes = randomBytes(1);", restrictedImport],
];

for (const core of cores) {
  test.each(impurities)(`${core} may not say: %s`, (code, rule) => {
    expect(brokenRules(core, code)).toContain(rule);
  });

  test(`${core} may hash`, () => {
    expect(brokenRules(core, "export { hash } from 'node:crypto';")).toEqual([]);
  });
}

test.each(['packages/kernel/src/loop.ts', 'packages/simulator/src/world.ts'])(
  '%s takes time and chance from its ports',
  (file) => {
    expect(brokenRules(file, 'export const now = Date.now();')).toEqual([restrictedGlobal]);
    expect(brokenRules(file, 'export const chance = Math.random();')).toEqual([restrictedProperty]);
  },
);

test('the key-value store takes time only from its clock', () => {
  const file = 'packages/kv/src/client/locks/lock.ts';
  expect(brokenRules(file, 'export const now = Date.now();')).toEqual([restrictedGlobal]);
  expect(brokenRules(file, 'export const signal = AbortSignal.timeout(1);')).toEqual([restrictedProperty]);
  expect(brokenRules(file, "export { setTimeout } from 'node:timers/promises';")).toEqual([restrictedImport]);
});

test('a test of a core may read the time, but the rules that need types hold for it', () => {
  const code = 'Promise.resolve(Date.now());';
  expect(brokenRules('packages/paxos/src/core.test.ts', code)).toEqual(['typescript(no-floating-promises)']);
});
