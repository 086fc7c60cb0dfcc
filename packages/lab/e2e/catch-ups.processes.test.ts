import { expect, test } from '@jest/globals';
import { temporaryCluster } from '../src/local/temporary-cluster.js';
import { ledgerFailpoints } from '../src/nemesis/failpoint-names.js';
import { FaultyServers } from '../src/nemesis/faulty-servers.js';
import { killDuringCatchUps } from '../src/torture/catch-ups.js';
import { runFor } from '../src/torture/time-limit.js';
import { TransferWorkload } from '../src/torture/transfer-workload.js';
import { auditAtRest } from '../test/audit-cluster.js';

test('staged catch-ups hit all their failpoints under the light load of a torture run, and leave the ledger sound', async () => {
  const names = ledgerFailpoints.filter((name) => /^(fetch|blocks|snapshot|backfill|history):/.test(name));
  const temporary = await temporaryCluster(3, { initial: 1000 }, { serverFlags: ['--snapshot-entries', '30'] });
  const { local } = temporary;
  const faulty = new FaultyServers({ local, lostDisk: 'stays out', seed: 1 });
  const workload = new TransferWorkload({ cluster: local.cluster, clients: 48, seed: 1, perSecond: 60 });
  try {
    workload.start();
    await runFor(540, new AbortController().signal, (signal) =>
      Promise.race([faulty.failed, killDuringCatchUps({ local, faulty, names, snapshotEntries: 30, signal })]),
    );
    expect(names).toHaveLength(15);
    expect(names.filter((name) => !faulty.failpoints.hits.has(name))).toEqual([]);
    await workload.stop();
    await faulty.settled();
    expect(await auditAtRest(local, workload)).toEqual([]);
    expect(workload.contradictions).toEqual([]);
  } finally {
    workload.close();
    faulty.failpoints.close();
    await temporary.close();
  }
}, 600_000);
