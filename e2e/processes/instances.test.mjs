// Identical key-value servers on loopback. e2e/network/instances.mjs has the steps.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';

const scenario = fileURLToPath(new URL('../network/instances.mjs', import.meta.url));
const limitMs = 600_000;

test(
  'identical instances are replaced, scaled, moved and recovered, and lose nothing',
  () => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [scenario], { encoding: 'utf8', timeout: limitMs });
    if (status !== 0) throw new Error(stdout + stderr);
    expect(stdout).toContain('linearizable');
  },
  2 * limitMs,
);
