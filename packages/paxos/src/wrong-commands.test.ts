import { afterEach, describe, expect, test } from '@jest/globals';
import { MemoryNetwork, MemoryStorage, NodeLoop, systemClock } from '@synod/kernel';
import type { MachineDefinition, Protocol } from '@synod/kernel';
import { genesis } from '../test/text-codec.js';
import type { ValueCodec } from './block.js';
import { multiPaxos } from './multi/definition.js';
import { replicatedLog } from './replicated-log.js';

let stop: () => Promise<void>;
afterEach(() => stop());

/** Starts a single node. The returned function asks it, and rejects if the node has stopped. */
async function start<P extends Protocol>(definition: MachineDefinition<P>) {
  let fail: (error: unknown) => void;
  const node = await NodeLoop.open({
    self: 'S1',
    definition,
    storage: new MemoryStorage(),
    transport: new MemoryNetwork<P['message']>().transport('S1'),
    clock: systemClock,
    onFatal: (error) => fail(error),
  });
  stop = () => node.stop();
  return (command: unknown) =>
    new Promise((resolve, reject) => {
      fail = reject;
      node.invoke(command, resolve);
    });
}

const refusal = { type: 'error', error: { code: 'invalid_argument', definite: true } };
const data = Buffer.from('a');

describe('the replicated log', () => {
  const codec: ValueCodec<Uint8Array> = {
    write: (writer, value) => void writer.bytes(value),
    read: (reader) => reader.bytes(),
    size: () => 0,
  };

  test.each<unknown>([
    null,
    { type: 'push', value: data },
    { type: 'append' },
    { type: 'append', value: 'blue' },
    { type: 'read', from: Symbol('from') },
    { type: 'replace' },
    { type: 'replace', change: { server: 'S2', disk: '0'.repeat(16) } },
  ])('refuses %p, and commits only the next value', async (command) => {
    const ask = await start(replicatedLog({ self: 'S1', members: ['S1'], genesis, codec, random: () => 0.5 }));
    expect(await ask(command)).toMatchObject(refusal);
    expect(await ask({ type: 'append', value: data })).toEqual({ type: 'appended', height: 1, sequence: 1 });
  });
});

describe('Multi-Paxos', () => {
  const append = { type: 'append', ticket: 1, count: 1, hasIds: false, data };

  test.each<unknown>([
    null,
    { type: 'push' },
    { ...append, data: 'blue' },
    { ...append, ticket: undefined },
    { ...append, count: -1 },
    { type: 'change', ticket: 1, change: { type: 'add', id: 'S2' } },
    { type: 'change', ticket: 1, change: { type: 'drop', id: 'S2' } },
    { type: 'abandon' },
    { type: 'store', data: 5 },
    { type: 'seal', head: {}, reserved: 0 },
    { type: 'pin', snapshot: 'newest' },
    { type: 'note', height: 0, text: 5 },
    { type: 'applied', height: 1.5 },
    { type: 'discovered', ids: 'S2' },
    { type: 'handOver', to: 2 },
  ])('refuses %p, and goes on serving', async (command) => {
    const founders = [{ id: 'S1', address: 'a:1' }];
    const ask = await start(multiPaxos({ self: 'S1', founders, random: () => 0.5, wallClock: () => 0 }, () => {}));
    expect(await ask(command)).toMatchObject(refusal);
    expect(await ask(append)).toMatchObject({ type: 'done' });
  });
});
