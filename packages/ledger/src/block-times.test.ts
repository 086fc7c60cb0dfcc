import { expect, test } from '@jest/globals';
import { ByteWriter } from '@synod/kernel';
import { hasItsHash, makeBlock, paxosKeys } from '@synod/paxos';
import { LoneHome, transfer } from '../test/lone-home.js';
import { ledgerRecordCodec } from './encoding/records.js';
import type { LedgerBlock } from './protocol.js';
import { genesis } from './simulation/simulated-bank.js';
import { transferCodec } from './transfer.js';

const ballot = { round: 1, server: 'S2' };
const entries = [{ owner: 'S2', sequence: 1, value: transfer('t', '1 to S1', 'S2') }];
const content = { height: 1, previous: genesis, ballot, entries };

/** Leads a round in which S2, S3 … promise with these clocks, and returns its block. */
function commit(home: LoneHome, ...clocks: (number | undefined)[]): LedgerBlock {
  const peers = clocks.map((_, i) => `S${i + 2}`);
  for (const peer of peers) home.link(peer);
  home.transfer(`t${home.sent.length}`, '1 to S2', { durability: 'committed' });
  for (const [i, peer] of peers.entries()) home.promiseWith(peer, { time: clocks[i] });
  for (const peer of peers) home.accept(peer);
  return home.sent.findLast((message) => message.type === 'accept')!.block;
}

test.each([
  { own: 9000, peers: [100], time: 100 },
  { own: 100, peers: [9000], time: 100 },
  { own: 100, peers: [9000, 110], time: 110 },
  { own: 1, peers: [100, 110], time: 100 },
])('one wrong clock does not date a block: $own and $peers give $time', ({ own, peers, time }) => {
  expect(commit(new LoneHome({ wallClock: () => own }), ...peers).time).toBe(time);
});

test('a block gets no new time from fewer clocks than a majority', () => {
  expect(commit(new LoneHome({ wallClock: () => 9000 }), undefined).time).toBeUndefined();
  expect(commit(new LoneHome({ wallClock: () => Number.NaN }), 9000).time).toBeUndefined();
});

test('a block is never earlier than the one before, also after a restart', () => {
  const home = new LoneHome({ wallClock: () => 100 });
  home.block('S2', [transfer('t', '1 to S1', 'S2')], [], 500);
  home.restart();
  expect(commit(home, 100).time).toBe(500);
});

test('a snapshot carries the time of its last block to the next one', () => {
  const source = new LoneHome({ limits: { snapshotEntries: 0 } });
  source.block('S2', [transfer('t', '1 to S1', 'S2')], [], 500);
  source.deliver('S3', { type: 'fetch', ballot, height: 1, entries: 0, whole: false });
  const snapshot = source.sent.find(({ type }) => type === 'snapshot')!;
  const home = new LoneHome({ wallClock: () => 100 });
  home.deliver('S2', snapshot);
  expect(commit(home, 100).time).toBe(500);
});

test('a block that is proposed again keeps its time', () => {
  const home = new LoneHome({ wallClock: () => 900 });
  const block = makeBlock({ ...content, time: 500 }, transferCodec);
  home.transfer('own', '1 to S2', { durability: 'committed' });
  home.promiseWith('S2', { accepted: { ballot, block }, time: 900 });
  home.accept('S2');
  expect(home.record(paxosKeys.block(1))).toMatchObject({ block: { time: 500, hash: block.hash } });
});

test('times begin once all servers were seen upgraded, and go on when one is down', () => {
  let isUpgraded = false;
  const home = new LoneHome({ wallClock: () => 100, allReadTimes: () => isUpgraded });
  expect(commit(home, 100)).not.toHaveProperty('time');
  isUpgraded = true;
  home.link('S2');
  isUpgraded = false;
  home.restart();
  expect(commit(home, 100).time).toBe(100);
});

test('a server that has not seen all others upgraded dates its blocks once the chain has a time', () => {
  const home = new LoneHome({ wallClock: () => 600, allReadTimes: () => false });
  home.block('S2', [transfer('t', '1 to S1', 'S2')], [], 500);
  expect(commit(home, 600).time).toBe(600);
});

test('the hash covers the time, and a block without one has the hash that 0.3.0 gave it', () => {
  expect(makeBlock(content, transferCodec).hash).toBe(
    '654584d4c9b6f72aa58a8e3e118ea4de62d9de7c1ef32a4ad505cbe38627e5d1',
  );
  expect(hasItsHash({ ...makeBlock({ ...content, time: 1 }, transferCodec), time: 2 }, transferCodec)).toBe(false);
});

test('times are stored, also beside a change', () => {
  const change = { server: 'S3', disk: '0123456789abcdef', address: 'elsewhere:1' };
  const block = makeBlock({ ...content, change, time: 0 }, transferCodec);
  for (const record of [
    { kind: 'block', block },
    { kind: 'head', height: 1, hash: block.hash, time: 5 },
    { kind: 'indexed', height: 1, entries: 0, firstTime: 5 },
  ] as const) {
    const writer = new ByteWriter();
    ledgerRecordCodec.encode('key', record, writer);
    expect(ledgerRecordCodec.decode('key', writer.finish())).toEqual(record);
  }
});
