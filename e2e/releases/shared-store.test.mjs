// During a deploy, workers of an earlier release share a store with today's. Those of 0.5.0 know only the lock of the addon.
import { beforeAll, describe } from '@jest/globals';
import { testSharing, useWorkers, withAddon, withoutAddon } from '../support/store-workers.mjs';
import { buildRelease } from './build.mjs';
import { newestRelease } from './releases.mjs';

// The lock without the addon works only on Linux, and under musl LevelDB has a binary only for x64.
const describeOnLinux = process.platform === 'linux' && process.arch === 'x64' ? describe : describe.skip;
const place = useWorkers();

/** A kind of worker that runs a release, which is built before the tests of the enclosing `describe`. */
function released(commit) {
  const kind = { ...withAddon };
  beforeAll(() => {
    kind.checkout = buildRelease(commit);
  }, 900_000);
  return kind;
}

describeOnLinux('with 0.5.0', () => {
  const old = released('08a39da3');
  describe.each([
    ['0.5.0, and the second has no addon', old, withoutAddon],
    ['without the addon, and the second is 0.5.0', withoutAddon, old],
    ['0.5.0, and the second has the addon', old, withAddon],
    ['with the addon, and the second is 0.5.0', withAddon, old],
  ])('when the first worker is %s', (_, first, second) => testSharing(place, () => [first, second]));
});

// An owner of 0.9.0 speaks only gRPC. From 0.10.0 on, an owner also has the socket for frames.
describeOnLinux.each([
  ['0.9.0', 'ebca1b4b'],
  ['0.10.0', '633e6b2b'],
  ['the newest release', newestRelease],
])('with %s', (_version, commit) => {
  const old = released(commit);
  describe.each([
    ['that release', old, withAddon],
    ['this one', withAddon, old],
  ])('when the first worker is %s', (_, first, second) => testSharing(place, () => [first, second]));
});
