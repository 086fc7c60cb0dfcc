// Releases up to 0.4.0 recorded a recovery outside the configuration. Their stores must still keep the former disk out.
import { describe, expect, test } from '@jest/globals';
import { incarnationOf, LoneNode } from '../test/lone-node.js';
import { initialConfigId } from './membership/configuration.js';
import { registerKeys, type RegisterRecord } from './replica/records.js';

const members = ['S1', 'S2', 'S3'];
const own = incarnationOf(0);
const former = incarnationOf(20);
const successor = incarnationOf(21);

/** S1, on a disk that has the successor on record for S2. */
function nodeWith(records: Record<string, RegisterRecord> = {}): LoneNode {
  const set = { writer: 'S1', replicas: members };
  const node = new LoneNode({ self: 'S1', members, replicaSetOf: () => set, replicaSets: [set] }).beKnown();
  node.stored.set(registerKeys.peer('S2'), { kind: 'peer', identity: successor });
  for (const [key, record] of Object.entries(records)) node.stored.set(key, record);
  return node;
}

describe('a peer that has admitted a recovered disk', () => {
  const superseded = { [registerKeys.superseded(former)]: { kind: 'peer', identity: former } } as const;

  test('refuses the former disk, and no other', () => {
    const { machine } = nodeWith(superseded);
    const refused = [former, successor, incarnationOf(22)].filter((disk) => machine.isSuperseded!('S2', disk));
    expect(refused).toEqual([former]);
  });

  test('refuses a former disk that had itself recovered', () => {
    expect(nodeWith(superseded).machine.isSuperseded!('S2', former, own)).toBe(true);
  });

  test('does not refuse a disk that knows a later disk of this very peer', () => {
    expect(nodeWith(superseded).machine.isSuperseded!('S2', former, incarnationOf(11))).toBe(false);
  });
});

test('a peer that has never met the former disk counts only the reply of its successor', () => {
  const node = nodeWith();
  const id = node.invoke({ type: 'read', key: 'a' });
  const { incarnation, items } = node.last('read');
  const message = { type: 'value', incarnation, items: [{ ...items[0]!, cell: undefined }] } as const;
  node.step({ kind: 'deliver', from: 'S2', disk: former, message });
  expect(node.answers.has(id)).toBe(false);
  node.step({ kind: 'deliver', from: 'S2', disk: successor, message });
  expect(node.answers.get(id)).toMatchObject({ type: 'value' });
});

describe('a recovered disk', () => {
  const healed = { [registerKeys.healed]: { kind: 'healed' } } as const;

  test('serves without a claim, and names the disks of its peers in its hello', () => {
    const node = nodeWith(healed);
    const items = [{ number: 1, key: 'a' }];
    node.deliver('S3', { type: 'read', incarnation: former, mark: initialConfigId, timestampOnly: false, items });
    expect(node.sent.map(({ message }) => message.type)).toEqual(['value']);
    expect(node.machine.admission?.peerDisks).toEqual(new Map([['S2', successor]]));
  });

  test('asks a quorum before every write of its own keys', () => {
    const node = nodeWith(healed);
    for (const value of [1, 2]) {
      node.sent = [];
      const id = node.invoke({ type: 'write', key: 'a', value: Uint8Array.of(value) });
      const { incarnation, items } = node.last('read');
      node.deliver('S2', { type: 'value', incarnation, items: [{ ...items[0]!, cell: undefined }] });
      node.deliver('S2', { ...node.last('write'), type: 'ack' });
      expect(node.answers.get(id)).toMatchObject({ type: 'written', tag: [value, 'S1'] });
    }
  });
});
