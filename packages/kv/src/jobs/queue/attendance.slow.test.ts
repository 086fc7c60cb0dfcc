// A script with `overlap: 'skip'` that starts while an earlier run is open.
import { spawnSync } from 'node:child_process';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { temporaryDirectory } from '../../../../kernel/test/temporary-directory.js';
import { never, settled, startWorkers } from '../../../test/workers.js';
import type { FullKv } from '../../protocol/api.js';
import { defineJob } from '../../define-job.js';
import { openKv } from '../../open-kv.js';

const options = { overlap: 'skip', ttl: 2, pauseMs: 0 } as const;
const mondayKey = 'run-once/open/invoices/monday';
const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Resolves to the runs that it has done. */
async function runTuesday(kv: FullKv) {
  const ran: string[] = [];
  await defineJob(kv, 'invoices', ({ id }) => ran.push(id), options).run('tuesday');
  return ran;
}

test.each([
  ['runs its task', never],
  ['pauses between two attempts', () => Promise.reject(new Error('no luck'))],
])('it skips while another worker %s, and finishes both runs once that has crashed', async (_, task) => {
  for (const hasCrashed of [false, true]) {
    const { store, worker } = await startWorkers();
    const { kv, faults } = worker();
    void settled(defineJob(kv, 'invoices', task, { ...options, pauseMs: 60_000 }).run('monday'));
    await store.advance(100);
    if (hasCrashed) faults.crash();
    await store.advance(5_000);
    expect(await store.advanceUntil(runTuesday(worker().kv))).toEqual(hasCrashed ? ['monday', 'tuesday'] : []);
  }
});

test('it does not trust the lock of a process of this host that has exited', async () => {
  const { store, observer, worker } = await startWorkers();
  const { kv, faults } = worker();
  void defineJob(kv, 'invoices', never, options).run('monday');
  await store.advance(100);
  faults.crash();
  const { pid } = spawnSync(process.execPath, ['--version']);
  const { value } = (await observer.get(mondayKey))!;
  await observer.put(mondayKey, value.replace(/"pid":\d+/, `"pid":${pid}`));
  expect(await store.advanceUntil(runTuesday(worker().kv))).toEqual(['monday', 'tuesday']);
});

test.each([true, false])(
  'it does not trust a lock from before it started the store (shared: %s)',
  async (shared) => {
    const folder = temporaryDirectory();
    await using first = await openKv({ dataDirectory: join(folder, 'data'), logger });
    // The copy is what a crash in the task would leave.
    const copy = () => cp(join(folder, 'data'), join(folder, 'crashed'), { recursive: true });
    await defineJob(first, 'invoices', copy, options).run('monday');
    await using second = await openKv({ dataDirectory: join(folder, 'crashed'), shared, logger });
    expect(await runTuesday(second)).toEqual(['monday', 'tuesday']);
  },
  60_000,
);
