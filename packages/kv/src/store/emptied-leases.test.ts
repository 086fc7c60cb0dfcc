import { expect, test } from '@jest/globals';
import { keysOf, putOf } from '../protocol/requests.js';
import { commandCodec, emptiedLevel, type Command } from './commands.js';
import { emptiedLimits } from './emptied-leases.js';
import { KvMachine } from './kv-machine.js';

function storeAt(level: number, quotaBytes = 1 << 30) {
  const store = {
    machine: new KvMachine(),
    index: 0,
    apply: (command: Command) =>
      store.machine.apply(commandCodec.decode(commandCodec.encode(command)), { index: ++store.index }),
    put: (key: string, lease?: bigint) => store.apply({ type: 'put', request: putOf(key, '', lease), quotaBytes }),
    delete: (key: string) =>
      store.apply({ type: 'deleteRange', request: { ...keysOf(key), prevKv: false }, quotaBytes }),
    /** A write with `ttl`. */
    refresh(key: string, ID: bigint) {
      store.apply({ type: 'leaseGrant', request: { ID, TTL: 3_600n }, quotaBytes });
      store.apply({ type: 'bind', id: ID });
      return store.put(key, ID);
    },
    age: (ms: number) => store.apply({ type: 'age', since: store.machine.state.agedAt!, ms }),
    leases: () => [...store.machine.state.leases.keys()],
    async restart() {
      const copy = new KvMachine();
      await copy.restore(store.machine.snapshot());
      store.machine = copy;
    },
  };
  store.apply({ type: 'enable', level });
  return store;
}

test.each([2, 3])('at level %d a bound lease ends with its last key, as in the logs of 0.3.0', (level) => {
  const store = storeAt(level);
  store.refresh('k', 1n);
  store.delete('k');
  expect(store.put('moved', 1n)).toBe('leaseNotFound');
});

test('an emptied lease ends once a whole minute is logged, also across a snapshot', async () => {
  const store = storeAt(emptiedLevel);
  store.refresh('k', 1n);
  store.delete('k');
  store.age(3_000_000); // it was emptied somewhere within this time
  store.age(emptiedLimits.ms - 1);
  await store.restart();
  expect(store.leases()).toEqual([1n]);
  store.age(1);
  expect(store.leases()).toEqual([]);
});

test('only the latest emptied leases stay, in the order in which they lost their keys, also across a snapshot', async () => {
  const store = storeAt(emptiedLevel);
  store.refresh('late', 1n);
  for (let id = 2n; id <= emptiedLimits.leases + 2; id++) store.refresh('k', id);
  store.delete('late');
  await store.restart();
  store.delete('k');
  expect(store.leases()).toHaveLength(emptiedLimits.leases);
  expect(store.leases().slice(0, 2)).toEqual([1n, 4n]);
});

test('emptied leases never fill the quota', () => {
  const store = storeAt(emptiedLevel, 2_000);
  for (let id = 1n; id <= 200; id++) {
    const result = store.refresh('k', id);
    expect(result).toHaveProperty('header');
    const revision = BigInt(store.machine.state.store.revision);
    store.apply({ type: 'compact', request: { revision, physical: false }, quotaBytes: 0 });
  }
  expect(store.leases()).toHaveLength(200);
});

test('a lease that is revoked, with or without keys, leaves nothing behind', () => {
  const store = storeAt(emptiedLevel);
  store.refresh('k', 1n);
  store.refresh('k', 2n);
  for (const ID of [1n, 2n]) store.apply({ type: 'leaseRevoke', request: { ID }, quotaBytes: 0 });
  expect(store.machine.state.emptied).toEqual(new Map());
  expect(store.machine.bytes).toBe(store.machine.state.store.bytes);
});
