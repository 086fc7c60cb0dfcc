import { afterEach, expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '@synod/replica/testing';
import { settled } from '../../test/workers.js';
import { KvClient } from '../client/kv-client.js';
import { withJobs } from '../jobs/client-jobs.js';
import { defineJob } from '../define-job.js';
import { newRecord } from '../jobs/attempts.js';
import { commandCodec } from '../store/commands.js';
import { mostBacklogRoom } from './backlog-room.js';
import { KvNode } from './kv-node.js';

const quotaBytes = 60_000;
const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

/** A store that is filled to its last bytes with queued runs, as when no worker has run for long. */
async function fullOfRuns(hasLockCalls = true) {
  const clock = new TestClock();
  const machine = (id: string) => new KvNode({ cluster: 'test', id, clock, quotaBytes, keepRevisions: 100_000 });
  const cluster = await clock.advanceUntil(startTestCluster({ machine, clock, codec: commandCodec, servers: 1 }));
  stops.push(() => cluster.stop());
  const node = cluster.machine('S1');
  node.attach(cluster.replica('S1'));
  await clock.advance(1_000);
  const kv = withJobs(
    new KvClient({ ...node.backend(async () => {}), hasLockCalls: () => hasLockCalls }, undefined, clock),
  );
  let runs = 0;
  while (typeof (await settled(kv.put(`run-once/open/poll/${runs}`, newRecord(0)))) === 'number') runs++;
  return { clock, node, kv, runs };
}

test.each([true, false])(
  'a store that runs have filled works its way out (lock commands: %p) (large)',
  async (hasLockCalls) => {
    const { clock, node, kv, runs } = await fullOfRuns(hasLockCalls);
    let mostBytes = 0;
    const started: string[] = [];
    const task = ({ id }: { id: string }): void => {
      started.push(id);
      mostBytes = Math.max(mostBytes, node.machine.bytes);
    };
    defineJob(kv, 'poll', task, { keep: 4 });
    await clock.advance(30_000);
    expect(started).toEqual(Array.from({ length: runs }, (_, run) => String(run)));
    expect(mostBytes).toBeLessThan(quotaBytes + mostBacklogRoom(quotaBytes));
    expect(await kv.lock('other', () => 'taken')).toBe('taken');
  },
);

test('the room is neither for new runs, nor for other locks, nor for the keys of a task', async () => {
  const { clock, kv } = await fullOfRuns();
  const full = { code: 'resource_exhausted' };
  await expect(kv.lock('other', () => {})).rejects.toMatchObject(full);
  let inTask: unknown;
  const job = defineJob(kv, 'poll', async ({ guard }) => {
    inTask ??= await settled(kv.transaction({ if: [guard], then: [{ put: 'result', value: 'x'.repeat(300) }] }));
  });
  await expect(job.run('a further run with an id of some length')).rejects.toMatchObject(full);
  await clock.advance(2_000);
  expect(inTask).toMatchObject(full);
});
