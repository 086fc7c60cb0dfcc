import { mkdirSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { openStore } from '../data-directory.js';
import { setStoreAside } from './instance-store.js';

const owner = { cluster: 'shop', node: 'S1' };
const configuration = { format: 'v1', configuration: 'same', whenDamaged: '', difference: () => undefined };

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory();
});

test('a store that cannot be read before it is set aside stays in place, and is unlocked', async () => {
  const before = await openStore(directory, owner, configuration);
  await before.close();
  const isEmpty = () => {
    throw new Error('unreadable');
  };
  await expect(setStoreAside(directory, owner, configuration, { records: [], isEmpty })).rejects.toThrow('unreadable');
  const after = await openStore(directory, owner, configuration);
  await after.close();
  expect(after.opening.disk).toBe(before.opening.disk);
});

test('the store that was just set aside is kept, also if the clock is behind the earlier ones', async () => {
  const earlier = ['store.removed-9998-01-01T000000.000Z', 'store.removed-9999-01-01T000000.000Z'];
  for (const name of earlier) mkdirSync(join(directory, name));
  const aside = await setStoreAside(directory, owner, configuration, { records: [], isEmpty: () => false });
  expect(readdirSync(directory).sort()).toEqual(['store', basename(aside!), earlier[1]]);
});
