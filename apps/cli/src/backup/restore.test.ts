import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { readCluster } from '@synod/cluster';
import { ByteWriter } from '@synod/kernel';
import { transferCodec, type LedgerRecord } from '@synod/ledger';
import { makeBlock, noBallot, paxosKeys } from '@synod/paxos';
import { advance, firstHead, multiKeys, type MultiRecord } from '@synod/paxos/multi';
import { configurationKey } from '@synod/server';
import { ledger } from '@synod/paxos-server/internal/backup';
import { registers } from '@synod/register-server/internal/backup';
import { replica } from '@synod/replica/internal/backup';
import type { Image, System } from '@synod/server/internal/backup';
import { temporaryDirectory } from '../../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../../test/run-main.js';
import { requireNoFork } from './fork-sides.js';
import { generationOf } from './plan.js';

const folder = temporaryDirectory();
const file = join(folder, 'cluster.yaml');
const ids = ['S1', 'S2', 'S3'];
const configuration = JSON.stringify({
  cluster: 'c',
  servers: ids.map((id, i) => ({ id, address: `127.0.0.1:${i + 1}` })),
  registers: [{ key: 'k', writer: 'any', readers: ids }],
});
writeFileSync(file, configuration);

function imageOf<R>({ codec, format }: System<R>, server: string, records: Record<string, R>): Image {
  const entries = Object.entries(records).map(([key, record]): [string, Uint8Array] => {
    const writer = new ByteWriter();
    codec.encode(key, record, writer);
    return [key, writer.finish()];
  });
  entries.push([configurationKey, Buffer.from(configuration)]);
  entries.sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    cluster: 'c',
    server,
    format,
    async *scan({ from, to }) {
      yield* entries.filter(([key]) => key >= from && key < to);
    },
  };
}

async function restored<R>(system: System<R>, images: Image[]): Promise<Map<string, R>> {
  const records = new Map<string, R>();
  const store = { get: (key: string) => records.get(key), put: records.set.bind(records), pace: async () => {} };
  await (await system.plan(images, file)).fill('S1', store);
  return records;
}

test('a ledger keeps the accepted block with the highest ballot, then the rest of the local logs', async () => {
  const { genesis } = readCluster(configuration, { file }).ledger;
  const entry = (owner: string, sequence: number) => {
    return { owner, sequence, value: { id: `${owner}-${sequence}`, from: owner, to: 'S2', amount: 1n } };
  };
  const vote = (round: number, entries: ReturnType<typeof entry>[]): LedgerRecord => {
    const ballot = { round, server: 'S3' };
    const block = makeBlock({ height: 1, previous: genesis, ballot, entries }, transferCodec);
    return { kind: 'accepted', ballot, block };
  };
  const first = imageOf(ledger, 'S1', {
    [paxosKeys.identity]: { kind: 'identity', identity: '1', standing: 'established' },
    [paxosKeys.accepted]: vote(1, [entry('S1', 1)]),
    [paxosKeys.entry(1)]: { kind: 'entry', entry: entry('S1', 1) },
    [paxosKeys.entry(2)]: { kind: 'entry', entry: entry('S1', 2) },
  });
  const second = imageOf(ledger, 'S2', { [paxosKeys.accepted]: vote(2, [entry('S1', 1), entry('S3', 1)]) });
  const records = [...(await restored(ledger, [first, second])).values()];
  const blocks = records.flatMap((record) => (record.kind === 'block' ? [record.block] : []));
  expect(blocks.map(({ entries }) => entries.map(({ value }) => value.id))).toEqual([['S1-1', 'S3-1'], ['S1-2']]);
  expect(records).toContainEqual({ kind: 'account', account: 'S2', balance: 103n });
});

test.each([
  { lastBlock: 1_000, backup: 5_000, dated: 5_000 },
  { lastBlock: 9_000, backup: 5_000, dated: 9_000 },
  { lastBlock: undefined, backup: 5_000, dated: undefined },
])(
  'a local log is dated $dated after a block at $lastBlock and a backup at $backup',
  async ({ lastBlock, backup, dated }) => {
    const { genesis } = readCluster(configuration, { file }).ledger;
    const entry = (sequence: number) => ({
      owner: 'S1',
      sequence,
      value: { id: `t${sequence}`, from: 'S1', to: 'S2', amount: 1n },
    });
    const ballot = { round: 1, server: 'S1' };
    const block = makeBlock(
      { height: 1, previous: genesis, ballot, entries: [entry(1)], time: lastBlock },
      transferCodec,
    );
    const image = imageOf(ledger, 'S1', {
      [paxosKeys.identity]: { kind: 'identity', identity: '1', standing: 'established' },
      [paxosKeys.accepted]: { kind: 'accepted', ballot, block },
      [paxosKeys.entry(2)]: { kind: 'entry', entry: entry(2) },
    });
    const records = await restored(ledger, [{ ...image, time: backup }]);
    const times = [...records.values()].flatMap((record) => (record.kind === 'block' ? [record.block.time] : []));
    expect(times).toEqual([lastBlock, dated]);
    // An earlier release makes other blocks, under the backup's id.
    expect(generationOf('0123', {}, await ledger.plan([image], file))).not.toBe('0123');
  },
);

test('the local log of a ledger without any block is dated at the backup', async () => {
  const entry = { owner: 'S1', sequence: 1, value: { id: 't', from: 'S1', to: 'S2', amount: 1n } };
  const image = imageOf(ledger, 'S1', {
    [paxosKeys.identity]: { kind: 'identity', identity: '1', standing: 'established' },
    [paxosKeys.entry(1)]: { kind: 'entry', entry },
  });
  const records = await restored(ledger, [{ ...image, time: 5_000 }]);
  expect(records.get(paxosKeys.block(1))).toMatchObject({ block: { time: 5_000 } });
});

test('a replica commits the accepted block with the highest ballot', async () => {
  const voter = (round: number) => {
    const ballot = { round, server: 'S3' };
    const batches = [{ origin: 'S3', session: 4, sequence: 1, count: round, hasIds: false, data: new Uint8Array(1) }];
    const block = { height: 1, ballot, previous: noBallot, index: 0, time: 1, batches, members: undefined };
    return imageOf<MultiRecord>(replica, `S${round}`, {
      [multiKeys.block(1)]: { type: 'block', block },
      [multiKeys.log]: { type: 'log', head: firstHead([]), promised: ballot, accepted: ballot, applied: 0 },
    });
  };
  const log = (await restored(replica, [voter(1), voter(2)])).get(multiKeys.log);
  expect(log).toMatchObject({ accepted: undefined, head: { height: 1, index: 2, watermarks: [{ session: 0 }] } });
});

describe('the sides of a fork', () => {
  const ballot = { round: 1, server: 'S1' };

  /** A replica's store whose blocks have these times and all the same ballot. It lacks those below `first`. */
  function replicaWith(times: number[], { isLastDecided = true, first = 1 } = {}): Image {
    const records: Record<string, MultiRecord> = {};
    let head = firstHead([]);
    for (const [place, time] of times.entries()) {
      const height = place + 1;
      const block = { height, ballot, previous: head.ballot, index: 0, time, batches: [], members: undefined };
      records[multiKeys.block(height)] = { type: 'block', block };
      if (isLastDecided || height < times.length) head = advance(head, block);
    }
    const accepted = isLastDecided ? undefined : ballot;
    records[multiKeys.log] = { type: 'log', head, promised: ballot, accepted, applied: 0 };
    records[multiKeys.snapshots] = { type: 'snapshots', current: undefined, lastId: 0, first, garbage: [], drafts: [] };
    return imageOf(replica, 'S1', records);
  }

  function ledgerWith(times: number[]): Image {
    const records: Record<string, LedgerRecord> = {};
    let previous = readCluster(configuration, { file }).ledger.genesis;
    for (const [place, time] of times.entries()) {
      const block = makeBlock({ height: place + 1, previous, ballot, entries: [], time }, transferCodec);
      records[paxosKeys.block(block.height)] = { kind: 'block', block };
      records[paxosKeys.head] = { kind: 'head', height: block.height, hash: block.hash, time };
      previous = block.hash;
    }
    return imageOf(ledger, 'S1', records);
  }

  async function compare(system: Pick<System, 'decidedBlocks'>, images: Image[]): Promise<void> {
    const blocks = await Promise.all(images.map((image) => system.decidedBlocks!(image)));
    await requireNoFork(blocks.map((each, place) => ({ name: `d${place + 1}`, blocks: each })));
  }

  describe.each([
    ['replica', replica, replicaWith],
    ['ledger', ledger, ledgerWith],
  ])('of a %s', (_, system, storeWith) => {
    test('are named, apart from a log that ends before the fork', async () => {
      const stores = [[1, 2], [1, 5, 6, 7], [1], [1, 5, 6]].map((times) => storeWith(times));
      await expect(compare(system, stores)).rejects.toThrow(
        'side 1 is d2 (up to block 4) and d4 (up to block 3); side 2 is d1 (up to block 2); ' +
          'no side can be told for d3 (up to block 1).',
      );
    });

    test('are not found in logs that differ only in length', async () => {
      const stores = [[1, 2], [], [1, 2, 3], [1, 2, 3]].map((times) => storeWith(times));
      await expect(compare(system, stores)).resolves.toBeUndefined();
    });
  });

  test.each([
    ['was only accepted', replicaWith([1, 9], { isLastDecided: false })],
    ['awaits deletion', replicaWith([1, 9, 10], { first: 3 })],
  ])('are not found in a block that %s', async (_, store) => {
    await expect(compare(replica, [store, replicaWith([1, 2])])).resolves.toBeUndefined();
  });
});

test('a register gets its newest cell, also if that is a tombstone on another node', async () => {
  const key = 'state/register/cell/k';
  const holder = (counter: number, value?: Uint8Array) =>
    imageOf(registers, `S${counter}`, {
      [key]: { kind: 'cell', set: 7, counter, writer: 'S1', incarnation: '1', value },
    });
  const records = await restored(registers, [holder(1, new Uint8Array(1)), holder(3), holder(2, new Uint8Array(1))]);
  expect(records.get(key)).toMatchObject({ counter: 3, value: undefined, set: 1 });
});

test('a missing file or one that is no backup is not reported as damage', async () => {
  expect(await runMain('verify', join(folder, 'absent'))).toMatchObject({ code: 2 });
  expect(await runMain('verify', file)).toMatchObject({ code: 2, stderr: expect.stringMatching(/not a Synod backup/) });
});
