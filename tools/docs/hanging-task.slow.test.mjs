// Runs the manual's recipe for a task that hangs, on the test clock.
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';
import { expect, test } from '@jest/globals';
import { defineJob } from '@synod/kv';
import { startTestKv } from '@synod/kv/testing';

const page = readFileSync(new URL('../../docs/reference/jobs.md', import.meta.url), 'utf8');
const [, recipe] = /```js\nexport (function abandonOnSignal[^]*?)```/.exec(page);
const define = compileFunction(`${recipe.replace('600_000', '2_000')} return invoices;`, ['defineJob', 'kv', 'send']);

test('a run that hangs fails, the next one runs, and the abandoned work is fenced off', async () => {
  const store = await startTestKv({ servers: 1 });
  try {
    const kv = store.client();
    const guards = [];
    const invoices = define(defineJob, kv, ({ id, guard }) => {
      guards.push(guard);
      return id === 'monday' ? new Promise(() => {}) : 'sent';
    });
    const runs = Promise.allSettled([invoices.run('monday'), invoices.run('tuesday')]);
    expect(await store.advanceUntil(runs)).toMatchObject([
      { reason: { code: 'deadline' } },
      { value: { value: 'sent' } },
    ]);
    const lateWrite = kv.transaction({ if: [guards[0]], then: [{ put: 'sent', value: 'monday' }] });
    expect(await store.advanceUntil(lateWrite)).toMatchObject({ succeeded: false });
  } finally {
    await store.stop();
  }
});
