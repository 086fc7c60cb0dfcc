import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { repository } from './shipped.mjs';

const namesIn = (folder, options) => readdirSync(join(repository, folder), options).map((name) => join(folder, name));

test('neither the shipped code nor the build calls rmSync, which some Nodes on Windows ignore below José', () => {
  const sources = [...namesIn('packages'), ...namesIn('apps')].map((project) => join(project, 'src'));
  const files = [...sources, 'tools/build']
    .flatMap((folder) => namesIn(folder, { recursive: true }))
    .filter((file) => /\.(tsx?|mjs)$/.test(file) && !file.includes('.test.'));
  expect(files.length).toBeGreaterThan(500);
  expect(files.filter((file) => /\brmSync\(/.test(readFileSync(join(repository, file), 'utf8')))).toEqual([]);
});
