// A store on Linux without the addon fs-native-extensions, as on Alpine.
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, statSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { testSharing, useWorkers, withAddon, withoutAddon } from '../support/store-workers.mjs';

// The lock without the addon works only on Linux, and under musl LevelDB has a binary only for x64.
const describeOnLinux = process.platform === 'linux' && process.arch === 'x64' ? describe : describe.skip;
const place = useWorkers();

describeOnLinux.each([
  ['no worker has the addon', withoutAddon, withoutAddon],
  ['the first worker has the addon', withAddon, withoutAddon],
  ['the second worker has the addon', withoutAddon, withAddon],
])('when %s', (_, first, second) => testSharing(place, () => [first, second]));

describeOnLinux('a process without the addon', () => {
  /** Asks another process, which has the addon, whether the folders are locked. */
  async function areLocked(/** @type {string[]} */ ...folders) {
    const observer = await place.start(withAddon);
    return Promise.all(folders.map((folder) => observer.ask('isLocked', join(place.dataDirectory, folder))));
  }

  test('keeps its lock when it opens the store again, by any path or in a thread, or tests the lock', async () => {
    const { dataDirectory } = place;
    const link = join(place.root, 'link');
    const owner = await place.start(withoutAddon);
    await owner.ask('open', { dataDirectory });
    symlinkSync(dataDirectory, link);
    for (const path of [dataDirectory, link]) {
      await expect(owner.ask('open', { dataDirectory: path })).rejects.toThrow('is locked');
      expect(await owner.ask('openInThread', { dataDirectory: path })).toContain('is locked');
      expect(await owner.ask('isLocked', join(path, 'store'))).toBe(true);
    }
    await owner.ask('terminateThreads');
    expect(await areLocked('store')).toEqual([true]);
  });

  test('has one owner among its racing opens and threads, and keeps the lock', async () => {
    const worker = await place.start(withoutAddon);
    const requests = ['openInThread', 'openInThread', 'openInThread', 'open', 'open', 'open'];
    const errors = await Promise.all(requests.map((name) => worker.ask(name, place.shared())));
    expect(errors.filter(Boolean)).toEqual([]);
    expect(await areLocked('shared', 'store')).toEqual([true, true]);
    expect([worker.takeovers, worker.logged]).toEqual([1, []]);
  });

  test('takes over from one of its threads that was terminated', async () => {
    const worker = await place.start(withoutAddon);
    await worker.ask('openInThread', place.shared());
    await worker.ask('open', place.shared());
    expect(await worker.ask('runJob', 'a')).toBe(true);
    await worker.ask('terminateThreads');
    expect(await worker.ask('runJob', 'a')).toBe(false);
    expect(await areLocked('shared', 'store')).toEqual([true, true]);
  });

  test('opens its store again at once after a close, and warns of the weaker lock once', async () => {
    const worker = await place.start(withoutAddon);
    for (let round = 0; round < 3; round++) {
      await worker.ask('close');
      await worker.ask('open', { dataDirectory: place.dataDirectory });
    }
    expect(await areLocked('store')).toEqual([true]);
    await worker.ask('close');
    expect(await areLocked('store')).toEqual([false]);
    expect(worker.warned).toEqual(['SYNOD_WEAK_LOCK']);
  });

  test('takes the weaker lock on a Node that would crash if it loaded the addon', async () => {
    const olderNodeApi = 'data:text/javascript,Object.defineProperty(process.versions, "napi", { value: "9" })';
    const worker = await place.start({ ...withAddon, execArgv: ['--import', olderNodeApi] });
    await worker.ask('open', { dataDirectory: place.dataDirectory });
    expect(await areLocked('store')).toEqual([true]);
    expect(worker.warned).toEqual(['SYNOD_WEAK_LOCK']);
  });

  test('stays the owner although it has dropped its locks by copying the directory', async () => {
    const owner = await place.open(withoutAddon);
    await owner.ask('copy', { from: place.dataDirectory, to: join(place.root, 'copy') });
    const other = await place.open(withoutAddon);
    expect(await other.ask('runJob', 'a')).toBe(true);
    expect(other.takeovers).toBe(0);
  });

  test('knows that it has the store although it has dropped its locks by copying the directory', async () => {
    const { dataDirectory } = place;
    const owner = await place.start(withoutAddon);
    await owner.ask('open', { dataDirectory });
    await owner.ask('copy', { from: dataDirectory, to: join(place.root, 'copy') });
    expect(await owner.ask('isLocked', join(dataDirectory, 'store'))).toBe(true);
  });

  test.each([true, false])('takes a lock whose descriptor it has inherited (shared: %s)', async (shared) => {
    const options = { dataDirectory: place.dataDirectory, shared };
    const parent = await place.start(withoutAddon);
    await parent.ask('open', options);
    expect(await parent.ask('handOverToChild', options)).toBeUndefined();
  });

  test('does not try the lock while it stands by', async () => {
    const owner = await place.open(withoutAddon);
    const changedAt = () => statSync(join(place.dataDirectory, 'shared'), { bigint: true }).mtimeNs;
    const before = changedAt();
    const standby = await place.open(withoutAddon);
    // Starting one more process lasts for several of the standby's pauses.
    await place.open(withoutAddon);
    expect(changedAt()).toBe(before);
    await owner.kill();
    expect(await standby.ask('runJob', 'a')).toBe(true);
  });

  test('leaves no folder of an attempt, and removes that of a process which was killed long ago', async () => {
    const shared = join(place.dataDirectory, 'shared');
    const abandoned = join(shared, 'LOCK.synod-attempt-killed');
    mkdirSync(abandoned, { recursive: true });
    utimesSync(abandoned, 0, 0);
    const owner = await place.open(withoutAddon);
    await until(() => owner.takeovers === 1);
    expect(readdirSync(shared).sort()).toEqual(['LOCK.synod', 'frames', 'socket']);
  });

  test('backs up a running store with `synod backup --data`, and the owner keeps its locks', async () => {
    const owner = await place.open(withoutAddon);
    await owner.ask('runJob', 'a');
    const file = join(place.root, 'kv.backup');
    const command = [join(repository, 'apps/cli/bin/synod.js'), 'backup', '--out', file, '--data', place.dataDirectory];
    await promisify(execFile)(process.execPath, [...withoutAddon.execArgv, ...command]);
    expect(statSync(file).size).toBeGreaterThan(0);
    expect(await areLocked('shared', 'store')).toEqual([true, true]);
  });

  test.each([true, false])('on arm64 loads no LevelDB for glibc, and says what to do (shared: %s)', async (shared) => {
    const worker = await place.start({ ...withoutAddon, env: { ALPINE_ARCH: 'arm64' } });
    await expect(worker.ask('open', { dataDirectory: place.dataDirectory, shared })).rejects.toThrow(
      /^the native addon classic-level .* linux-arm64 with musl, as on Alpine .*built for glibc.*Use an image with glibc/,
    );
  });
});
