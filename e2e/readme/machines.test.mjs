// examples/machines.mjs, to which the READMEs of the registers, the tokens, the log and the ledger lead.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { repository } from '../../tools/build/shipped.mjs';
import { onFreePorts } from '../../tools/docs/example-on-free-ports.mjs';

let folder;
const children = [];

async function stopAll() {
  const running = children.splice(0).filter(({ exitCode }) => exitCode === null);
  const ends = running.map((child) => once(child, 'exit'));
  for (const child of running) child.kill();
  return Promise.all(ends);
}

/** Resolves to what the three processes print. */
function startAll(system) {
  const lines = ['1', '2', '3'].map(async (number) => {
    const child = spawn(process.execPath, ['machines.mjs', system, number], { cwd: folder });
    children.push(child);
    let errors = '';
    child.stderr.on('data', (chunk) => (errors += chunk));
    const [output] = await Promise.race([once(child.stdout, 'data'), once(child, 'close').then(() => [errors])]);
    return String(output).trim();
  });
  return Promise.all(lines);
}

beforeEach(async () => {
  // The folder lies in the repository, so that the example finds the package `synod`.
  mkdirSync(join(repository, '.nx'), { recursive: true });
  folder = mkdtempSync(join(repository, '.nx', 'machines-'));
  const source = readFileSync(join(repository, 'examples', 'machines.mjs'), 'utf8');
  writeFileSync(join(folder, 'machines.mjs'), await onFreePorts(source));
});

afterEach(async () => {
  await stopAll();
  rmSync(folder, { recursive: true });
});

test('a process that still waits for its peers stops cleanly', async () => {
  const child = spawn(process.execPath, ['machines.mjs', 'tokens', '1'], { cwd: folder });
  children.push(child);
  await once(child.stderr, 'data');
  expect(await stopAll()).toEqual([[0, null]]);
}, 60_000);

test.each([
  ['register', /^this is start 1$/, /^this is start 2$/],
  ['tokens', /^token 101 is abc, in version 1$/, /^token 101 is abc, in version [12]$/],
  ['paxos', /^entry 1 of this node is in block/, /^entry 2 of this node is in block/],
  ['ledger', /^transfer 1 of this node is in a block$/, /^transfer 2 of this node is in a block$/],
])(
  'three processes of %s keep their data through a restart',
  async (system, first, second) => {
    expect(await startAll(system)).toEqual(Array(3).fill(expect.stringMatching(first)));
    expect(await stopAll()).toEqual(Array(3).fill([0, null]));
    const lines = await startAll(system);
    expect(lines).toEqual(Array(3).fill(expect.stringMatching(second)));
    expect(lines[0]).not.toMatch(first);
  },
  60_000,
);
