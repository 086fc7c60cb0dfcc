import { beforeEach, expect, test } from '@jest/globals';
import { LevelStorage } from '@synod/storage';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { damage } from './damage.js';

const identity = { cluster: 'test', node: 'S1', format: 'test-1' };

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory();
});

const open = () => LevelStorage.open({ directory, identity });
const put = (storage: LevelStorage, key: string) =>
  new Promise<void>((resolve, reject) => {
    storage.write([{ key, value: Buffer.from(key) }], (error) => (error ? reject(error) : resolve()));
  });

/** One incarnation of a server: so many writes. */
async function live(writes: number): Promise<void> {
  const storage = await open();
  for (let i = 0; i < writes; i++) await put(storage, `key/${i}`);
  await storage.close();
}

test.each<[string, 'bit-flip' | 'truncation', number[], RegExp]>([
  ['a journal', 'bit-flip', [5], /^a bit in journal-\d was flipped$/],
  ['an empty journal', 'bit-flip', [0], /^a bit in journal-\d was flipped$/],
  ['a table', 'truncation', [5, 1, 0], /^\d+\.ldb was truncated to \d+ bytes$/],
  ['no table', 'truncation', [5], /^CURRENT was truncated to 0 bytes$/],
])('a store with %s refuses to open after a %s', async (_, how, lives, done) => {
  for (const writes of lives) await live(writes);
  expect(await damage(directory, how)).toMatch(done);
  await expect(open()).rejects.toMatchObject({ code: 'corrupt' });
});
