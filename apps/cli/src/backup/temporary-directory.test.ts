// In a container with a read-only root, the commands that copy a store have no temporary directory.
import * as os from 'node:os';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';

const folder = mkdtempSync(join(os.tmpdir(), 'synod-temporary-'));
const missing = join(folder, 'missing');
const data = join(folder, 'data');
const config = join(folder, 'cluster.yaml');
const out = join(folder, 'out');
const message = `cannot create a temporary directory in ${missing}: ENOENT: no such file or directory. Set TMPDIR to`;

// Under Jest, a change to `process.env` does not reach `tmpdir`.
jest.unstable_mockModule('node:os', () => ({ ...os, tmpdir: () => missing }));
const { openKv } = await import('@synod/kv');
const { Inspection } = await import('@synod/storage');
const { runMain } = await import('../../test/run-main.js');

beforeAll(async () => {
  writeFileSync(config, '{ cluster: c, servers: [{ id: S1, address: 127.0.0.1:1 }] }');
  const kv = await openKv({ dataDirectory: data });
  await kv.close();
});
afterAll(() => rmSync(folder, { recursive: true }));

test.each([
  ['backup', ['--data', data, '--out', out]],
  ['verify', [data]],
  ['recover', [data, '--config', config, '--out', out, '--yes']],
])('`synod %s` names TMPDIR if it cannot create a temporary directory', async (command, args) => {
  expect(await runMain(command, ...args)).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});

test('an inspection names TMPDIR, unless its caller has chosen the directory', async () => {
  const store = join(data, 'store');
  await expect(Inspection.open(store)).rejects.toThrow(message);
  await expect(Inspection.open(store, join(missing, 'chosen'))).rejects.toMatchObject({ code: 'ENOENT' });
});
