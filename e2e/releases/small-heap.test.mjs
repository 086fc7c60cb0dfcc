// Release 0.4.0 knows nothing of heaps, and 0.5.0 goes by the smallest that is reported. Both must work beside today's servers,
// and their data must open in a small heap.
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { load } from '../../tools/compatibility/cluster.mjs';
import { repository } from '../../tools/build/shipped.mjs';
import { buildRelease } from './build.mjs';

let directory = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'synod-heap-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

/**
 * Rewrites a key of 1 MB 200 times, in a heap of 128 MiB. The program prints the key's version after each write.
 *
 * @param {string} checkout
 * @param {object} options of `openKv`
 * @returns {string[]} the arguments of `sh`, which keeps an abort from writing a core file
 */
function rewriting(checkout, options) {
  const program = `
    import { writeSync } from 'node:fs';
    import { openKv } from ${JSON.stringify(pathToFileURL(join(checkout, 'packages/kv/dist/index.js')).href)};
    const kv = await openKv(${JSON.stringify(options)});
    for (let count = 0; count < 200; count++) {
      await kv.put('status', '.'.repeat(1_000_000));
      writeSync(1, \`\${(await kv.get('status')).version}\\n\`);
    }
    await kv.close();`;
  const node = [process.execPath, '--max-old-space-size=128', '--input-type=module', '-e', program];
  return ['-c', 'ulimit -c 0; exec "$@"', 'sh', ...node];
}

const lastVersion = (/** @type {string} */ printed) => Number(printed.trim().split('\n').at(-1));

test('a store that has exhausted the heap of 0.4.0 opens in the same heap, and takes writes', () => {
  const options = { dataDirectory: directory };
  const before = spawnSync('sh', rewriting(buildRelease('5a8709b2'), options), { encoding: 'utf8', timeout: 300_000 });
  expect(before.stderr).toContain('out of memory');
  const after = spawnSync('sh', rewriting(repository, options), { encoding: 'utf8', timeout: 300_000 });
  // The first start after 0.4.0 raises the feature level, and says so. Nothing else may warn.
  const onlyLevelWarning = /^\(node:\d+\) \[SYNOD_LEVEL_ENABLED\] .*\n\(Use .*\n$/;
  expect({ status: after.status, stderr: after.stderr }).toEqual({
    status: 0,
    stderr: expect.stringMatching(onlyLevelWarning),
  });
  expect(lastVersion(after.stdout)).toBeGreaterThanOrEqual(lastVersion(before.stdout) + 200);
}, 900_000);

test('a voter with a small heap rewrites a key under a leader of 0.4.0', async () => {
  const { openKv } = await load(buildRelease('5a8709b2'), 'kv');
  const [first, address] = await freeAddresses(2);
  const servers = [{ id: 'S1', address: first }];
  const leader = await openKv({ cluster: 'kv', id: 'S1', servers, dataDirectory: join(directory, 'S1') });
  try {
    await leader.put('before', '');
    const options = { cluster: 'kv', id: 'S2', address, join: [first], dataDirectory: join(directory, 'S2') };
    const { stdout } = await promisify(execFile)('sh', rewriting(repository, options), { timeout: 300_000 });
    expect(lastVersion(stdout)).toBe(200);
    expect((await leader.get('status', { stale: true })).version).toBe(200);
  } finally {
    await leader.close();
  }
}, 900_000);

/** Each case has the checkouts of a leader with a large heap, and of a member with a small one. */
const besideRelease = [
  ["today's", '0.5.0', () => [repository, buildRelease('08a39da3')]],
  ['0.5.0', "today's", () => [buildRelease('08a39da3'), repository]],
];

test.each(besideRelease)(
  'a leader of %s goes on writing beside a small voter of %s, which rewrites a key',
  async (_leader, _voter, checkouts) => {
    const [large, small] = checkouts();
    const { openKv } = await load(large, 'kv');
    const [first, address] = await freeAddresses(2);
    const servers = [{ id: 'S1', address: first }];
    const leader = await openKv({ cluster: 'kv', id: 'S1', servers, dataDirectory: join(directory, 'S1') });
    try {
      await leader.put('before', '');
      const options = { cluster: 'kv', id: 'S2', address, join: [first], dataDirectory: join(directory, 'S2') };
      const rewritten = promisify(execFile)('sh', rewriting(small, options), { timeout: 300_000 });
      for await (const { entry } of leader.watch('status', { initial: true })) if (entry?.version >= 20) break;
      expect(await leader.lock('report', () => 'taken')).toBe('taken');
      expect(lastVersion((await rewritten).stdout)).toBe(200);
      expect((await leader.get('status', { stale: true })).version).toBe(200);
    } finally {
      await leader.close();
    }
  },
  900_000,
);

test("a small learner of 0.5.0 reports its heap, and today's leader takes writes beyond it", async () => {
  const { openKv } = await load(repository, 'kv');
  const [first, address] = await freeAddresses(2);
  const servers = [{ id: 'S1', address: first }];
  const leader = await openKv({ cluster: 'kv', id: 'S1', servers, dataDirectory: join(directory, 'S1') });
  try {
    for (let count = 0; count < 25; count++) await leader.put(`documents/${count}`, '.'.repeat(1_000_000));
    const options = { cluster: 'kv', id: 'S2', address, join: [first], learner: true };
    const learner = rewriting(buildRelease('08a39da3'), { ...options, dataDirectory: join(directory, 'S2') });
    await expect(promisify(execFile)('sh', learner, { timeout: 300_000 })).rejects.toThrow('the quota is 21 MiB');
    expect(await leader.lock('report', () => 'taken')).toBe('taken');
  } finally {
    await leader.close();
  }
}, 900_000);
