// The examples that an editor shows for the public calls compile against the built packages.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { repository } from '../build/shipped.mjs';

function examplesOf(name) {
  const folder = join(repository, 'packages', name, 'src');
  const files = readdirSync(folder, { recursive: true }).filter((file) => file.endsWith('.ts'));
  return files.flatMap((file) => {
    const blocks = readFileSync(join(folder, file), 'utf8').matchAll(/@example[^]*?```ts\n([^]*?)```/g);
    return [...blocks].map(([, code], index) => ({
      file: `${name}-${file.replaceAll(/\W/g, '-')}-${index}.mts`,
      code: code.replaceAll(/^ *\* ?/gm, ''),
    }));
  });
}

test('every @example of the store, the replica and the client compiles', () => {
  const examples = ['kv', 'replica', 'client'].flatMap(examplesOf);
  expect(examples.length).toBeGreaterThanOrEqual(15);
  // The folder lies in the repository, so that the examples find its packages.
  mkdirSync(join(repository, '.nx'), { recursive: true });
  const folder = mkdtempSync(join(repository, '.nx', 'examples-'));
  try {
    for (const { file, code } of examples) writeFileSync(join(folder, file), code);
    const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, module: 'nodenext', types: ['node'] };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    const { status, stdout } = spawnSync(join(repository, 'node_modules/.bin/tsc'), { cwd: folder, encoding: 'utf8' });
    expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
  } finally {
    rmSync(folder, { recursive: true });
  }
});
