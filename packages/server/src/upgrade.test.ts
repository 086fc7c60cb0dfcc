import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { RollbackDetector, rollbackDetectorKey, type Storage } from '@synod/kernel';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openStore, type StoreConfiguration, type StoreUpgrade } from './data-directory.js';

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory();
});

function open(format: string, run?: StoreUpgrade['run'], configuration = 'same') {
  const made: StoreConfiguration = {
    ...{ format, configuration, whenDamaged: '', upgrade: run && { from: 'v1', run } },
    difference: (before) => (before === configuration ? undefined : before),
  };
  return openStore(directory, { cluster: 'c', node: 'S1' }, made);
}

const put = (storage: Storage, key: string, value: Uint8Array = Uint8Array.of(1)) =>
  new Promise<void>((resolve, reject) =>
    storage.write([{ key, value }], (error) => (error ? reject(error) : resolve())),
  );
const never = () => Promise.reject(new Error('ran'));

test('an upgrade runs until it has finished once, and the older program refuses the store from its start', async () => {
  const old = await open('v1');
  await old.close();
  await expect(open('v2', (storage) => put(storage, 'half').then(never))).rejects.toThrow('ran');
  await expect(open('v1')).rejects.toThrow('format "v2 (unfinished upgrade from v1)", not "v1"');
  const upgraded = await open('v2', async (storage) => {
    expect(storage.get('half')).toBeDefined();
  });
  expect([upgraded.identity.format, upgraded.opening.disk]).toEqual(['v2', old.opening.disk]);
  await upgraded.close();
  await (await open('v2', never)).close();
  await expect(open('v1')).rejects.toThrow('format "v2", not "v1"');
});

test('a new store, one of another configuration and one of an unknown format are not upgraded', async () => {
  await (await open('v0', never)).close();
  await expect(open('v2', never)).rejects.toThrow('format "v0", not "v2"');
  rmSync(join(directory, 'store'), { recursive: true });
  await (await open('v1')).close();
  await expect(open('v2', never, 'other')).rejects.toThrow('was created with same');
  await (await open('v1')).close();
});

test('the writes of an upgrade do not hide from a peer that the store is an old backup', async () => {
  const detectorOf = (storage: Storage) => new RollbackDetector(storage.opening, storage.get(rollbackDetectorKey));
  const old = await open('v1');
  await put(old, rollbackDetectorKey, detectorOf(old).record());
  const peer = new RollbackDetector({ disk: 'peer', incarnation: 1n, recovered: 0 }, undefined);
  peer.greet('S1', detectorOf(old).standing);
  peer.heard('S1', old.lastNumber + 1);
  await old.close();
  await (await open('v2', (storage) => put(storage, 'a').then(() => put(storage, 'b')))).close();
  const upgraded = await open('v2');
  expect(peer.greet('S1', detectorOf(upgraded).standing)).toContain('whose disk has lost');
  await upgraded.close();
});
