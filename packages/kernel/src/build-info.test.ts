import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { ownBuild } from './build-info.js';

test.each(['../package.json', '../../../package.json'])('the reported version is that of %s', (path) => {
  const manifest = JSON.parse(readFileSync(new URL(path, import.meta.url), 'utf8')) as { version: string };
  expect(ownBuild().version).toBe(manifest.version);
});

test.each([
  ['node', '24.1.0', {}],
  ['bun', '1.5.0', { bun: '1.5.0' }],
  ['deno', '2.9.6', { deno: '2.9.6' }],
])('%s is named with its own version', (runtime, runtimeVersion, versions) => {
  expect(ownBuild({ node: '24.1.0', ...versions })).toMatchObject({ runtime, runtimeVersion });
});
