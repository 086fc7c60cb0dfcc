// These tests are here because the command depends on all libraries.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { openKv, type EmbeddedKv } from '@synod/kv';
import { RegisterTestCluster } from '@synod/transport/testing';

const programs = fileURLToPath(new URL('./leftover-programs.mjs', import.meta.url));
const timeoutMs = 60_000;

let root: string;
let kv: EmbeddedKv;
let registers: RegisterTestCluster;
beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-leftovers-'));
  kv = await openKv({ dataDirectory: join(root, 'kv'), client: (await freeAddresses(1))[0]! });
  const nodes = ['S1', 'S2', 'S3'];
  registers = await RegisterTestCluster.serve({ nodes, registers: [{ key: 'key', writer: 'S1', replicas: nodes }] });
});
afterAll(async () => {
  await Promise.all([kv.close(), registers.close()]);
  rmSync(root, { recursive: true });
});

test.each([
  'memory',
  'disk',
  'threads',
  'ports',
  'shared',
  'cluster',
  'instance',
  'remote',
  'remote without a server',
  'replicas',
  'client',
  'a directory that is in use',
  'a peer port that is taken',
  'a client port that is taken',
])(
  'no timer, descriptor, thread, listener or object remains after a close or a failed open: %s',
  async (kind) => {
    const servers = { kv: kv.clientAddress, registers: registers.addresses };
    const given = JSON.stringify({ free: await freeAddresses(3), servers });
    const args = ['--expose-gc', programs, kind, mkdtempSync(join(root, 'run-')), given];
    const options = { timeout: timeoutMs - 5_000, killSignal: 'SIGKILL' } as const;
    const { stdout } = await promisify(execFile)(process.execPath, args, options);
    expect(stdout).toBe('clean\n');
  },
  timeoutMs,
);
