import assert from 'node:assert/strict';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { MemoryStorage, type Storage, type StorageWrite } from '@synod/kernel';
import { paxosKeys, type MemberState } from '@synod/paxos';
import { multiKeys, multiRecordCodec, type MultiRecord } from '@synod/paxos/multi';
import { Inspection } from '@synod/storage';
import { diskOf, oldChain, oldOutcomes, oldRecords, write, writeOldStore } from './old-store.js';
import { WordCluster } from './words.js';
import { unpackBatch } from '../src/encoding/commands.js';
import { fromReplica1 } from '../src/migration.js';

const founders = ['S1', 'S2', 'S3'].map((id, i) => ({ id, address: `host:${i + 1}` }));
const change = { server: 'S3', disk: 'c'.repeat(16), address: 'host:9' };
const chain = oldChain([
  { words: { S1: ['a', 'b'], S3: ['c'] } },
  { words: { S2: ['d'] }, change },
  { words: { S3: ['e'] } },
]);

async function stored(records: StorageWrite[]): Promise<Storage> {
  const storage = new MemoryStorage();
  await write(storage, records);
  return storage;
}

const migrate = (storage: Storage, self = 'S1') => fromReplica1(self, founders, () => {}).run(storage);

async function contentOf(storage: Storage): Promise<Record<string, MultiRecord>> {
  const content: Record<string, MultiRecord> = {};
  for await (const [key, bytes] of storage.scan({ from: '', to: '~' }))
    content[key] = multiRecordCodec.decode(key, bytes);
  return content;
}

async function migrated(records: StorageWrite[], self = 'S1'): Promise<Record<string, MultiRecord>> {
  const storage = await stored(records);
  await migrate(storage, self);
  return contentOf(storage);
}

describe('the records', () => {
  test('keep heights, ballots and commands, and a change names all members', async () => {
    const content = await migrated(oldRecords('S1', chain));
    const blocks = chain.map(({ height }) => (content[multiKeys.block(height)] as MultiRecord<'block'>).block);
    const batches = blocks.map((block) =>
      block.batches.map((batch) => {
        const words = Array.from({ length: batch.count }, (_, at) => unpackBatch(batch).command(at, undefined));
        return `${batch.origin} ${batch.session}.${batch.sequence} ${words.join('')}`;
      }),
    );
    expect(batches).toEqual([['S1 0.2 ab', 'S3 0.1 c'], ['S2 0.1 d'], ['S3 0.2 e']]);
    expect(blocks).toMatchObject([
      { height: 1, ballot: chain[0]!.ballot, previous: { round: 0 }, index: 0, time: 0, members: undefined },
      { height: 2, ballot: chain[1]!.ballot, previous: chain[0]!.ballot, index: 3, time: 0 },
      { height: 3, ballot: chain[2]!.ballot, previous: chain[1]!.ballot, index: 4, time: 0, members: undefined },
    ]);
    expect(blocks[1]!.members).toEqual([
      { id: 'S1', address: 'host:1', role: 'voter', disk: '', since: 0, replaces: false },
      { id: 'S2', address: 'host:2', role: 'voter', disk: '', since: 0, replaces: false },
      { id: 'S3', address: 'host:9', role: 'voter', disk: change.disk, since: 2, replaces: true },
    ]);
    expect(content[multiKeys.log]).toMatchObject({ head: { height: 3, index: 5, config: { height: 2 } } });
    expect(content[multiKeys.peer('S2')]).toEqual({ type: 'peer', id: 'S2', disk: diskOf('S2') });
  });

  test('of an accepted block are those that another server has committed', async () => {
    const ballot = { round: 25, server: 'S3' };
    const behind = await migrated(
      oldRecords('S2', chain.slice(0, 1), {
        [paxosKeys.accepted]: { kind: 'accepted', ballot, block: chain[1]! },
        [paxosKeys.promised]: { kind: 'promised', ballot, height: 2 },
      }),
      'S2',
    );
    const ahead = await migrated(oldRecords('S1', chain));
    expect(behind[multiKeys.block(2)]).toEqual(ahead[multiKeys.block(2)]);
    expect(behind[multiKeys.log]).toMatchObject({ head: { height: 1 }, accepted: ballot, promised: ballot });
  });

  test.each([
    [29, { round: 30, server: 'S1' }],
    [130, { round: 130, server: 'S2' }],
  ])('promise no less than before, nor than the reserved round %i', async (round, promised) => {
    const content = await migrated(oldRecords('S2', chain, { [paxosKeys.round]: { kind: 'round', round } }), 'S2');
    expect(content[multiKeys.log]).toMatchObject({ promised });
  });

  test.each<[string, MemberState, string, number, object]>([
    ['a new founder', 'new', diskOf('S3'), 0, { founders: 'S1 S2 S3', since: undefined, end: undefined }],
    ['a founder', 'established', diskOf('S3'), 1, { founders: 'S1 S2 S3', since: 0, end: undefined }],
    ['a replaced founder', 'established', diskOf('S3'), 2, { end: { code: 'replaced' } }],
    ['a replacement that waits', 'replacement', change.disk, 1, { founders: '', since: undefined, end: undefined }],
    ['an accepted replacement', 'established', change.disk, 3, { founders: '', since: 2, end: undefined }],
  ])('keep the identity of %s', async (_, standing, identity, height, expected) => {
    const more = { [paxosKeys.identity]: { kind: 'identity', identity, standing } } as const;
    const content = await migrated(oldRecords('S3', chain.slice(0, height), more), 'S3');
    expect(content[multiKeys.identity]).toMatchObject({ disk: identity, ...expected });
  });

  test('distinguish a block in which nothing threw from one whose outcomes are unknown', async () => {
    const content = await migrated([...oldRecords('S1', chain), oldOutcomes(1, []), oldOutcomes(3, [])]);
    expect(content[multiKeys.log]).toMatchObject({ applied: 1 });
    const notes = [1, 2, 3].map((height) => content[multiKeys.note(height)]);
    expect(notes).toEqual([undefined, undefined, { type: 'note', text: '[]' }]);
  });

  test('with a gap in the blocks are refused as damaged', async () => {
    const records = oldRecords('S1', chain).filter(({ key }) => key !== paxosKeys.block(2));
    await expect(migrated(records)).rejects.toMatchObject({ code: 'corrupt', message: 'block 2 of 3 is missing' });
  });
});

test('a migration that is killed after any of its writes ends with the same records, and no write is large', async () => {
  const large = ['x'.repeat(100_000)];
  const blocks = oldChain(
    Array.from({ length: 1400 }, (_, i) => ({
      words: { S1: i < 24 ? large : [`${i}`] },
      change: i === 30 ? change : undefined,
    })),
  );
  const last = blocks.pop()!;
  const records = [
    ...oldRecords('S1', blocks, {
      [paxosKeys.accepted]: { kind: 'accepted', ballot: last.ballot, block: last },
      [paxosKeys.round]: { kind: 'round', round: 20_000 },
      [paxosKeys.entry(1401)]: { kind: 'entry', entry: { owner: 'S1', sequence: 1401, value: '"unacknowledged"' } },
    }),
    ...blocks.map(({ height }) => oldOutcomes(height, height % 100 === 0 ? [[0, 'threw']] : [])),
  ];
  const expected = await migrated(records);
  expect(Object.keys(expected).filter((key) => !/^(multi|log|note)\//.test(key))).toEqual([]);
  expect(expected[multiKeys.log]).toMatchObject({ applied: 1399, accepted: last.ballot, promised: { round: 20_000 } });

  const storage = await stored(records);
  const store = storage.write.bind(storage);
  let kills = 0;
  storage.write = (batch, done) => {
    assert(batch.reduce((sum, { value }) => sum + (value?.length ?? 0), 0) < 1.2 * 2 ** 20);
    store(batch, () => done(new Error(`kill ${++kills}`)));
  };
  while (
    await migrate(storage).then(
      () => false,
      ({ message }: Error) => {
        assert.match(message, /^kill/);
        return true;
      },
    )
  );
  expect(kills).toBeGreaterThanOrEqual(5);
  assert.deepEqual(await contentOf(storage), expected);
});

describe('servers that start on old stores', () => {
  const blocks = oldChain([{ words: { S1: ['a'], S2: ['b'] } }, { words: { S3: ['c'] } }, { words: { S1: ['d'] } }]);
  let cluster: WordCluster;
  beforeEach(async () => {
    cluster = await WordCluster.make(3);
  });
  afterEach(() => cluster.close());

  test('agree from different heights, and keep a block that may have been chosen', async () => {
    const { ballot } = blocks[2]!;
    await writeOldStore(cluster.dataOf('S1'), 'S1', oldRecords('S1', blocks));
    await writeOldStore(
      cluster.dataOf('S2'),
      'S2',
      oldRecords('S2', blocks.slice(0, 2), {
        [paxosKeys.accepted]: { kind: 'accepted', ballot, block: blocks[2]! },
        [paxosKeys.promised]: { kind: 'promised', ballot, height: 3 },
      }),
    );
    const entry = { owner: 'S3', sequence: 2, value: '"unacknowledged"' };
    await writeOldStore(
      cluster.dataOf('S3'),
      'S3',
      oldRecords('S3', [], { [paxosKeys.entry(2)]: { kind: 'entry', entry } }),
    );

    // Only S1 knows that block 3 was chosen, and it starts last.
    const [S2, S3] = await Promise.all([cluster.start('S2'), cluster.start('S3')]);
    expect(await S3.submit('e')).toBe(5);
    const S1 = await cluster.start('S1');
    expect(await S1.submit('f')).toBe(6);
    for (const replica of [S1, S2, S3]) {
      await replica.sync();
      expect(replica.words).toEqual([...'abcdef']);
      expect(replica.positions).toEqual(S1.positions);
    }
    expect(S1.positions[1]).toEqual({ height: 1, last: true, index: 2, origin: 'S2', time: 0 });
  });

  test('take a new server, which replays the old blocks and the later ones', async () => {
    const founders = await Promise.all(
      ['S1', 'S2', 'S3'].map(async (id) => {
        await writeOldStore(cluster.dataOf(id), id, oldRecords(id, blocks));
        return cluster.start(id);
      }),
    );
    await founders[0]!.submit('e');
    const [address] = await freeAddresses(1);
    const S4 = await cluster.start('S4', { servers: undefined, address, join: [cluster.servers[0]!.address] });
    await S4.submit('f');
    expect(S4.words).toEqual([...'abcdef']);
  });

  test('still notice a command that ends differently on replay', async () => {
    await writeOldStore(cluster.dataOf('S1'), 'S1', [...oldRecords('S1', blocks), oldOutcomes(1, [[1, 'too late']])]);
    const apply = () => {
      throw new Error('not today');
    };
    await expect(cluster.start('S1', { apply })).rejects.toThrow('first applied, but threw on replay: not today');
    const warn = jest.fn();
    await cluster.start('S1', { logger: { debug() {}, info() {}, warn, error() {} } });
    expect(JSON.stringify(warn.mock.calls)).toContain('threw when it was first applied: too late');
  });

  test('leave the store as it is if the options name other servers', async () => {
    await writeOldStore(cluster.dataOf('S1'), 'S1', oldRecords('S1', blocks));
    const servers = cluster.servers.slice(0, 2);
    await expect(cluster.start('S1', { servers })).rejects.toThrow('was created with servers S1 S2 S3, not S1 S2');
    const joining = { servers: undefined, address: servers[0]!.address, join: [servers[1]!.address] };
    await expect(cluster.start('S1', joining)).rejects.toThrow('needs `servers` instead of `join`');
    const inspection = await Inspection.open(join(cluster.dataOf('S1'), 'store'));
    await inspection.close();
    expect(inspection.identity.format).toBe('replica-1');
  });
});
