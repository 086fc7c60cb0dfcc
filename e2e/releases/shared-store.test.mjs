// During a deploy, workers of 0.5.0 share a store with today's. They know only the lock of the addon fs-native-extensions.
import { beforeAll, describe } from '@jest/globals';
import { testSharing, useWorkers, withAddon, withoutAddon } from '../support/store-workers.mjs';
import { buildRelease } from './build.mjs';

// The lock without the addon works only on Linux, and under musl LevelDB has a binary only for x64.
const describeOnLinux = process.platform === 'linux' && process.arch === 'x64' ? describe : describe.skip;
const place = useWorkers();
const released = { ...withAddon };
beforeAll(() => {
  released.checkout = buildRelease('08a39da3');
}, 900_000);

describeOnLinux.each([
  ['0.5.0, and the second has no addon', released, withoutAddon],
  ['without the addon, and the second is 0.5.0', withoutAddon, released],
  ['0.5.0, and the second has the addon', released, withAddon],
  ['with the addon, and the second is 0.5.0', withAddon, released],
])('when the first worker is %s', (_, first, second) => testSharing(place, () => [first, second]));
