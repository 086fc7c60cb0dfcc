import { expect, jest, test } from '@jest/globals';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import type { Logger } from '@synod/replica';
import { startCluster } from '../../test/cluster.js';
import { contend } from '../../test/store.js';
import { startWorkers } from '../../test/workers.js';
import type { FullKv } from '../protocol/api.js';
import { runOnce } from '../run-once.js';
import { callFailed } from './remote/call-failed.js';
import { KvClient } from './kv-client.js';
import { withJobs } from '../jobs/client-jobs.js';
import { embeddedReporter, remoteReporter } from '../protocol/reporter.js';

const loggerOf = (warn: Logger['warn']): Logger => ({ debug() {}, info() {}, warn, error() {} });

async function start() {
  const { a, b, c, clock, cluster } = await startCluster();
  const warnings: string[] = [];
  const logger = loggerOf((message) => void warnings.push(message));
  const kv = withJobs(new KvClient(a.backend, undefined, clock, undefined, embeddedReporter(a.node.replica, logger)));
  const loseMajority = () => [b, c].forEach(({ id }) => cluster.crash(id));
  return { kv, clock, warnings, loseMajority };
}

test.each<[string, (kv: FullKv) => Promise<unknown>]>([
  ['lock', (kv) => kv.lock('cron', () => {})],
  ['elect', (kv) => kv.elect('cron', () => {})],
  ['runOnce', (kv) => runOnce(kv, 'cron', () => {})],
  ['register', (kv) => kv.register('cron', '')],
  ['watch', (kv) => kv.watch('cron').next()],
  ['observe', (kv) => kv.observe('cron').next()],
])('%s warns after ten seconds without a majority', async (_, wait) => {
  const { kv, clock, warnings, loseMajority } = await start();
  loseMajority();
  wait(kv).catch(() => {});
  await clock.advance(9_000);
  expect(warnings).toEqual([]);
  await clock.advance(2_000);
  expect(warnings).toEqual([expect.stringMatching(/cron.* cannot reach a working store.* Check that/)]);
});

test('waits are silent on a healthy store, and share one warning a minute in a later outage', async () => {
  const { kv, clock, warnings, loseMajority } = await start();
  for (let i = 0; i < 4; i++) contend(kv, 'x');
  await clock.advance(12_000);
  expect(warnings).toEqual([]);
  loseMajority();
  await clock.advance(60_000);
  expect(warnings).toEqual([expect.stringContaining('one of 3 waits')]);
});

test('a long wait is silent through an outage of seven seconds that begins just before a probe', async () => {
  const { store, worker } = await startWorkers();
  const { kv, warnings } = worker();
  const event = kv.watch('cron').next();
  event.catch(() => {});
  await store.advance(9_900);
  store.crash('S1');
  await store.advance(7_000);
  await store.restart('S1');
  await store.advance(20_000);
  expect(warnings).toEqual([]);
});

test("a warning names a remote client's endpoints, and an instance's problem", () => {
  const failure = callFailed('range', nothingDone('no_quorum', 'no leader'), true);
  expect(remoteReporter({ endpoints: ['a:1', 'b:1'] }).explain(failure)).toMatch(/^no leader\. Check .*a:1,b:1/);
  expect(embeddedReporter({ status: () => ({ problem: 'it sees 2' }) as never }).explain(failure)).toMatch(
    /^it sees 2/,
  );
});

test('the process gets the warning if there is no logger, or the logger throws', async () => {
  const emitWarning = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const broken = loggerOf(() => {
    throw new Error('broken');
  });
  for (const logger of [undefined, broken]) remoteReporter({ endpoints: 'a:1', logger }).warn('text');
  await Promise.resolve();
  expect(emitWarning.mock.calls).toEqual(Array(2).fill(['text', { code: 'SYNOD_STORE_UNREACHABLE' }]));
  emitWarning.mockRestore();
});
