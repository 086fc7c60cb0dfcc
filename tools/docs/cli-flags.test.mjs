import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { page, withFlags } from './cli-flags.mjs';

const text = readFileSync(page, 'utf8');

test('cli.md has the flags that the commands have; `node tools/docs/cli-flags.mjs` writes them', async () => {
  expect(text).toBe(await withFlags(text));
}, 30_000);

test('a page that leaves out a command, or names an unknown one, is refused', async () => {
  await expect(withFlags(text.replace('<!-- flags: bench -->', ''))).rejects.toThrow('no place for bench');
  await expect(withFlags(text.replace('flags: bench', 'flags: bank'))).rejects.toThrow('does not exist: bank');
}, 30_000);
