import { expect, test } from '@jest/globals';
import { settled, startWorkers } from '../../test/workers.js';
import { defineJob } from '../define-job.js';
import { lastOutcomeOf } from './admin/history.js';
import { timeInId } from './run-time.js';
import { tickInId } from './schedule/ticks.js';

test.each([
  '2027-01-01T06:00:00Z',
  '2027-01-01T06:00Z',
  '2027-01-01T06:00:00.000000Z',
  '2027-01-01T07:00:00+01:00',
  '2027-01-01 01:00:00-0500',
])('the id %s orders runs as its time does, and is no tick of the scheduler', (id) => {
  expect(timeInId(id)).toBe(Date.UTC(2027, 0, 1, 6));
  expect(tickInId(id)).toBeUndefined();
});

test.each(['7', 'order 12', '2027-01-01', '2027-01-01T06:00:00', '2027-13-01T06:00:00Z'])('%s names no time', (id) => {
  expect(timeInId(id)).toBeUndefined();
});

test('making up an older time without milliseconds leaves a newer failure as the last outcome', async () => {
  const { store, observer, worker } = await startWorkers();
  const older = '1969-01-01T06:00:00Z';
  const newer = '1969-01-02T06:00:00Z';
  const task = ({ id }: { id: string }) => (id === newer ? Promise.reject(new Error('bad row')) : undefined);
  const job = defineJob(worker().kv, 'invoices', task, { attempts: 1 });
  await store.advanceUntil(settled(job.run(newer)));
  await store.advanceUntil(job.run(older));
  expect(await lastOutcomeOf(observer, 'invoices')).toMatchObject({ id: newer, state: 'failed' });
});
