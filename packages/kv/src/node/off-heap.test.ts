import { expect, test } from '@jest/globals';
import { commands, seeded } from '../../test/commands.js';
import { KvMachine } from '../store/kv-machine.js';
import { MiB } from '../common/heap-limit.js';
import { KvNode } from './kv-node.js';

test('values that are moved out of the heap keep their bytes, in a replay and in a restore', async () => {
  const random = seeded(1);
  const newNode = () => new KvNode({ cluster: 'c', id: 'S1', keepRevisions: Infinity, heapBytes: MiB });
  const plain = new KvMachine();
  const replayed = newNode();
  const restored = newNode();
  for (let index = 1; index <= 200; index++) {
    const command = commands.put(`k${index % 7}`, `${index}é\0`.repeat(random() * 8_000));
    plain.apply(command, { index });
    replayed.apply(command, { index, height: index, last: true, origin: 'S1', time: 0 });
  }
  await restored.restore(plain.snapshot());
  const { log } = plain.state.store;
  for (const { machine } of [replayed, restored]) {
    const differing = machine.state.store.log.filter(({ value }, place) => value !== log[place]!.value);
    expect([machine.state.store.log.length, differing.length]).toEqual([200, 0]);
  }
});
