import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { Comparison } from '../test/comparison.js';
import type { Message } from '../test/foreign-client.js';
import { bytes, int64, leaseIds, RandomRequests } from '../test/random-requests.js';
import { hasEtcd, Servers, startEtcd, type Etcd } from '../test/servers.js';

/** For a longer run: `SEEDS=300 npm test -- same-answers`. */
const seeds = Number(process.env.SEEDS ?? 8);
const stepsPerSeed = 100;
const everything = { key: bytes('\0'), range_end: bytes('\0') };

/** What the random requests must reach: a success of each method, each error, and each kind of watch response. */
const outcomes = [
  ...['Range', 'Put', 'DeleteRange', 'Txn', 'Compact'].map((method) => `KV.${method}`),
  ...['Grant', 'Revoke', 'KeepAlive', 'TimeToLive', 'Leases'].map((method) => `Lease.Lease${method}`),
  ...[
    'duplicate key given in txn request',
    'key is not provided',
    'key not found',
    'lease already exists',
    'lease is provided',
    'mvcc: required revision has been compacted',
    'mvcc: required revision is a future revision',
    'requested lease not found',
    'too large lease TTL',
    'too many operations in txn request',
    'value is provided',
  ].map((text) => `etcdserver: ${text}`),
  'mvcc: duplicate watch ID provided on the WatchStream',
  'mvcc: watcher range is empty',
  ...['created', 'cancelled', 'compacted', 'progress'].map((kind) => `watch ${kind}`),
  ...['put', 'delete'].flatMap((type) => [`${type} event`, `${type} event with prev_kv`]),
];

// Versions of etcd differ from one another in these corners.
const version = process.env.COMPARED_ETCD ?? '3.4.23';
const isOld = version.startsWith('3.4.');
const hasVersion = hasEtcd && spawnSync('etcd', ['--version']).stdout.includes(`Version: ${version}\n`);
if (hasEtcd && !hasVersion) process.stderr.write(`etcd is not version ${version}: Synod is not compared with it\n`);

(hasVersion ? describe : describe.skip)(`Synod and etcd (needs etcd ${version})`, () => {
  let etcd: Etcd | undefined;
  let synod: Servers | undefined;
  let both: Comparison;

  beforeAll(async () => {
    etcd = await startEtcd();
    synod = await Servers.start(1);
    both = new Comparison(etcd.endpoint, synod.endpoints[0]!);
  });

  afterAll(async () => {
    both?.close();
    await Promise.all([etcd?.close(), synod?.close()]);
  });

  /** The remaining TTL depends on the time, and etcd lists keys in random order. */
  function timeToLive(request: Message): Promise<Message> {
    return both.call('Lease.LeaseTimeToLive', request, (response) => {
      const elapsed = Number(response.grantedTTL) - Number(response.TTL);
      if (response.TTL !== '-1' && elapsed >= 0 && elapsed < 600) response.TTL = 'nearly all';
      (response.keys as string[]).sort();
    });
  }

  /** etcd 3.5 refuses to create a watcher with a negative start. */
  function watch(request: Message): Promise<void> {
    return both.watch(isOld || Number(request.start_revision) >= 0 ? request : { ...request, start_revision: '0' });
  }

  function step(random: RandomRequests): Promise<unknown> {
    const steps: [weight: number, run: () => Promise<unknown>][] = [
      [24, () => both.call('KV.Put', random.put())],
      [20, () => both.call('KV.Range', random.range())],
      [4, () => both.call('KV.DeleteRange', random.deleteRange())],
      [28, () => both.call('KV.Txn', random.txn())],
      [3, () => both.call('KV.Compact', random.compact())],
      [7, () => both.call('Lease.LeaseGrant', random.leaseGrant())],
      [2, () => both.call('Lease.LeaseRevoke', { ID: random.leaseId() })],
      [2, () => both.call('Lease.LeaseKeepAlive', { ID: random.leaseId() })],
      [2, () => timeToLive({ ID: random.leaseId(), keys: random.chance(70) })],
      [
        1,
        () =>
          both.call('Lease.LeaseLeases', {}, ({ leases }) =>
            (leases as { ID: string }[]).sort((a, b) => a.ID.localeCompare(b.ID)),
          ),
      ],
      [5, () => watch(random.watch())],
      [1, () => both.cancel(random.watchId())],
      // While a watcher has not reached its start, only etcd 3.4 answers. While one is compacted, only 3.5 does not.
      [
        1,
        () =>
          both.latestStart <= both.revision && (isOld || !both.hasCompactedStart) ? both.progress() : both.settle(),
      ],
    ];
    [random.revision, random.compacted] = [both.revision, both.compacted];
    return random.pick(steps.flatMap(([weight, run]) => Array<typeof run>(weight).fill(run)))();
  }

  test(
    'answer random requests alike (large)',
    async () => {
      // Each seed continues at the revision of the one before it, so only a run from the first seed repeats a failure.
      for (let seed = 1; seed <= seeds; seed++) {
        const random = new RandomRequests(seed);
        try {
          await both.openStream();
          for (let i = 0; i < stepsPerSeed; i++) await step(random);
          for (const ID of leaseIds) await both.call('Lease.LeaseRevoke', { ID });
          await both.call('KV.DeleteRange', { ...everything, prev_kv: true });
          await both.settle();
        } catch (error) {
          throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
        }
      }
      if (process.env.SEEDS) process.stderr.write(`compared: ${JSON.stringify(both.counts)}\n`);
      expect([...both.reached].sort()).toEqual(outcomes.toSorted());
    },
    120_000 + seeds * 10_000,
  );

  test('choose a positive lease id, and raise a short TTL to two seconds', async () => {
    for (const TTL of ['1', '0', '-1', int64.min]) {
      const granted = await both.call('Lease.LeaseGrant', { TTL }, (response) => {
        response.ID = BigInt(response.ID as string) > 0n;
      });
      expect(granted).toMatchObject({ ID: true, TTL: '2' });
    }
  });

  test('send the same events of a large revision in fragments, and refuse a request of 1.7 MB', async () => {
    const big = { key: bytes('big/'), range_end: bytes('big0') };
    const put = (name: number, size: number) =>
      both.call('KV.Put', { key: bytes(`big/${name}`), value: Buffer.alloc(size, name) });
    for (const name of [65, 66, 67, 68]) await put(name, 600_000);
    expect((await put(69, 1_700_000)).error?.details).toBe('etcdserver: request is too large');
    await both.openStream();
    for (const fragment of [true, false]) await both.watch({ ...big, prev_kv: true, fragment });
    await both.call('KV.DeleteRange', big);
    await both.settle();
    expect([both.etcd.fragments > 0, both.synod.fragments > 0]).toEqual([true, true]);
  });

  test('send the deletes of the compacted revision, except for etcd 3.4', async () => {
    const key = bytes('gone');
    await both.call('KV.Put', { key });
    const { revision } = (await both.call('KV.DeleteRange', { key })).header!;
    await both.call('KV.Put', { key });
    await both.call('KV.Compact', { revision, physical: true });
    const create_request = { key, start_revision: revision, watch_id: '1' };
    await both.openStream();
    const types = [both.etcd, both.synod].map(async (side) => {
      side.send({ create_request });
      const { events } = await side.until(({ watch_id, events }) => watch_id === '1' && events.length > 0);
      return events.map(({ type }) => (type ? 'delete' : 'put'));
    });
    expect(await Promise.all(types)).toEqual([isOld ? ['put'] : ['delete', 'put'], ['delete', 'put']]);
  });

  test('differ in what they refuse: only Synod refuses an unknown sort order', async () => {
    const errorsOf = (method: string, request: Message) =>
      Promise.all([both.etcd, both.synod].map(async ({ client }) => (await client.call(method, request)).error));
    expect(await errorsOf('KV.Range', { key: bytes('a'), sort_order: 7 })).toEqual([
      undefined,
      { code: 3, details: 'etcdserver: invalid sort option' },
    ]);
    // Only the other branch would write, so that the stores stay equal.
    const failure = [{ request_put: { key: bytes('a'), value: Buffer.alloc(1 << 20) } }];
    expect(await errorsOf('KV.Txn', { failure })).toEqual([undefined, undefined]);
  });
});
