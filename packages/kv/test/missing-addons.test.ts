import { beforeEach, expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';

for (const addon of ['classic-level', 'fs-native-extensions']) {
  jest.unstable_mockModule(addon, () => {
    throw new Error('No native build was found');
  });
}
const { openKv } = await import('../src/index.js');

let dataDirectory: string;
beforeEach(() => {
  dataDirectory = temporaryDirectory();
});

/** A shared store first locks its folder. Only on Linux can LevelDB take that lock in place of the other addon. */
const addonForLock = process.platform === 'linux' ? 'classic-level' : 'fs-native-extensions';

test.each([
  { shared: false, addon: 'classic-level' },
  { shared: true, addon: addonForLock },
])('without addons, the error names $addon and the deployment (shared: $shared)', async ({ shared, addon }) => {
  const message = expect.stringMatching(`^the native addon ${addon} is missing.*No native build.*Deploy the whole`);
  await expect(openKv({ dataDirectory, shared })).rejects.toMatchObject({ code: 'config', message });
});

test('a store in memory needs no addon', async () => {
  await using kv = await openKv({ memory: true });
  expect(await kv.put('key', 'value')).toBe(2);
});
