import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { messageCodec } from './message-codec.js';
import type { PaxosMessage } from '../messages.js';
import { Cluster } from '../../test/cluster.js';
import { textCodec } from '../../test/text-codec.js';

const codec = messageCodec(textCodec);

/** All that five servers say while S5 is replaced, S4 is cut off and comes back, the others want to lead at once, and one asks for nothing new. */
const said = ((): readonly PaxosMessage<string>[] => {
  const messages: PaxosMessage<string>[] = [];
  const cluster = new Cluster({
    seed: 1,
    servers: 5,
    limits: { snapshotEntries: 3, pageEntries: 2 },
    expected: (error) => error instanceof SynodError && error.code === 'replaced',
    sent: (message) => void messages.push(message),
  });
  const appendEverywhere = () => ['S1', 'S2', 'S3'].forEach((server) => cluster.append(server));
  cluster.ask('S1', { type: 'replace', change: { server: 'S5', disk: '00000000000000a5', address: 'elsewhere:7005' } });
  for (const cutOff of [1, 4]) {
    cluster.simulation.partition([['S1', 'S2', 'S3'], ['S4']]);
    for (let i = 0; i < cutOff; i++) {
      appendEverywhere();
      cluster.simulation.run({ for: 300 });
    }
    cluster.simulation.heal();
    cluster.simulation.run({ for: 3000 });
    cluster.ask('S2', { type: 'sync' });
  }
  return messages;
})();

test('every message comes back as it was', () => {
  const types = new Set(said.map(({ type }) => type));
  expect([...types].sort()).toEqual(
    ['accept', 'accepted', 'acquainted', 'backfill', 'blocks', 'commit', 'fetch', 'history', 'introduce'].concat([
      'nack',
      'prepare',
      'promise',
      'snapshot',
      'status',
      'withdraw',
    ]),
  );
  for (const message of said) expect(codec.decode(codec.encode(message))).toEqual(message);
});

test('times, polls and their answers come back as they were', () => {
  const find = (type: string) => said.find((message) => message.type === type);
  const answer = { poll: 2 ** 52, hasAccepted: true };
  const messages = [
    { ...find('promise'), time: 0 },
    { ...find('snapshot'), time: 1_777_593_600_000 },
    { ...find('status'), poll: 0 },
    { ...find('status'), answer },
    { ...find('status'), poll: 1, answer },
  ] as PaxosMessage<string>[];
  for (const message of messages) expect(codec.decode(codec.encode(message))).toEqual(message);
});

test('bytes that are cut short make an invalid_argument, nothing else', () => {
  for (const message of said.slice(0, 200)) {
    const bytes = codec.encode(message);
    for (let length = 0; length < bytes.length; length += 7) {
      expect(() => codec.decode(bytes.subarray(0, length))).toThrow(SynodError);
    }
  }
  expect(() => codec.decode(Uint8Array.of(99))).toThrow('cannot decode a message of 1 bytes');
});
