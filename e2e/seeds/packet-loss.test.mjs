// Locks under packet loss. The kernel draws the lost packets and takes no seed, so this can fail on any commit.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { repository } from '../../tools/build/shipped.mjs';
import { isolated } from '../network/hosts.mjs';
import { env, limitMs, obstacle, options } from '../network/namespaces.mjs';

/** Without receipts on the links, a run loses about four locks. With them, a rare run still loses its three. */
const lossRuns = 4;
const mostLostLocks = 3;
const name = `${lossRuns} stores lose at most ${mostLostLocks} locks in all, while a fifth of their peers' packets is lost`;
const missing = obstacle();

// The test is skipped where it cannot make namespaces or drop packets.
(missing ? test.skip : test)(
  missing ? `${name}: ${missing}` : name,
  async () => {
    const lost = await Promise.all(Array.from({ length: lossRuns }, locksLostInOneRun));
    expect(lost.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(mostLostLocks);
  },
  2 * limitMs,
);

/** The runs mostly wait, so they can run side by side. */
async function locksLostInOneRun() {
  const directory = mkdtempSync(join(tmpdir(), 'synod-network-'));
  try {
    const args = [...isolated.slice(1), process.execPath, join(repository, 'e2e/network/packet-loss.mjs'), directory];
    const { stdout } = await promisify(execFile)(isolated[0], args, { ...options, env });
    return JSON.parse(stdout).lostLocks;
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
