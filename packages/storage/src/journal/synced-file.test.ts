import { execFileSync } from 'node:child_process';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { systemClock } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { diskThreads } from '../threads/disk-threads.js';
import { StoreDisk, SyncedFile } from './synced-file.js';

let directory: string;
let path: string;
beforeEach(() => {
  directory = temporaryDirectory();
  path = join(directory, 'file');
});

/** It looks whether it is in its place ten times a second at most. */
const afterNextLook = (): Promise<void> => sleep(101);

describe.each([
  ['quick', Infinity],
  ['slow', 0],
])('on a %s disk', (_, quickMs) => {
  test('bytes lie where they were written, and a file keeps what it had beside them', async () => {
    await writeFile(path, '0123456789');
    const file = new SyncedFile(path, { quickMs });
    await file.write(Buffer.from('ab'), 3);
    expect(file.size).toBe(10);
    await file.write(Buffer.from('cd'), 9);
    expect(file.size).toBe(11);
    expect(file.read().toString()).toBe('012ab5678cd');
    file.close();
    expect(await readFile(path, 'utf8')).toBe('012ab5678cd');
  });

  test('one that is made has nothing in it', async () => {
    await writeFile(path, 'something');
    const file = new SyncedFile(path, { create: true, quickMs });
    expect([file.size, file.read()]).toEqual([0, Buffer.alloc(0)]);
    file.close();
  });

  test('a write that fails rejects with what the disk says', async () => {
    execFileSync('mkfifo', [path]);
    const file = new SyncedFile(path, { quickMs });
    await expect(file.write(Buffer.from('a'), 0)).rejects.toMatchObject({ code: 'ESPIPE' });
    file.close();
  });

  test('one that is no longer in its place takes no more: nobody would find what is written', async () => {
    const file = new SyncedFile(path, { create: true, quickMs });
    await rename(path, `${path}.moved`);
    await expect(file.write(Buffer.from('a'), 0)).rejects.toThrow(`${path} was removed while it was in use`);
    await writeFile(path, 'another');
    const other = new SyncedFile(path, { quickMs });
    await other.write(Buffer.from('a'), 0);
    await rename(`${path}.moved`, path);
    await afterNextLook();
    await expect(other.write(Buffer.from('b'), 1)).rejects.toThrow(`${path} was replaced while it was in use`);
    file.close();
    other.close();
  });

  test('who writes again and again leaves others their turn', async () => {
    const file = new SyncedFile(path, { create: true, quickMs });
    let others = 0;
    const timer = setInterval(() => others++, 0);
    while (others < 3) await file.write(Buffer.from('a'), 0);
    clearInterval(timer);
    file.close();
  });
});

/**
 * Whether it was durable before the event loop could go on to hear of another thread. In a turn of its own: a second write of one
 * turn may wait for the next, on a disk that takes long.
 */
const waitsHere = async (file: SyncedFile): Promise<boolean> => {
  await nextTurn();
  let isDurable = false;
  const written = file.write(Buffer.from('a'), 0).then(() => (isDurable = true));
  await new Promise<void>((resolve) => process.nextTick(resolve));
  const wasDurable = isDurable;
  await written;
  return wasDurable;
};

test('one file by itself waits for its disk at once, several wait at the same time', async () => {
  const [one, two] = ['one', 'two'].map(
    (name) => new SyncedFile(join(directory, name), { create: true, quickMs: Infinity }),
  );
  const seen: boolean[] = [];
  for (const file of [one!, one!, two!, one!, two!, two!]) seen.push(await waitsHere(file));
  expect(seen).toEqual([true, true, false, false, false, true]);
  one!.close();
  two!.close();
});

test('the files of one store do not count as several stores', async () => {
  const options = { create: true, quickMs: Infinity, disk: new StoreDisk() };
  const files = ['one', 'two'].map((name) => new SyncedFile(join(directory, name), options));
  const seen: boolean[] = [];
  for (const file of [...files, ...files]) seen.push(await waitsHere(file));
  for (const file of files) file.close();
  expect(seen).toEqual([true, true, true, true]);
});

describe('on a disk whose syncs take the given times', () => {
  afterEach(() => void jest.restoreAllMocks());

  /** Numbers of the writes that blocked the event loop. Time passes only in a sync. */
  async function blocking(writes: number, msOf: (write: number) => number): Promise<number[]> {
    let now = 0;
    let ms = 0;
    let readings = 0;
    jest.spyOn(realTime, 'now').mockImplementation(() => (readings++ === 0 ? now : now + ms));
    const offLoop = jest.spyOn(diskThreads, 'write');
    offLoop.mockImplementation(() => ({ result: Promise.resolve(undefined), elapsedMs: () => ms, needsPool: false }));
    const file = new SyncedFile(path, { create: true });
    const blocked: number[] = [];
    try {
      for (let write = 0; write < writes; write++, now += ms) {
        ms = msOf(write);
        readings = 0;
        offLoop.mockClear();
        await file.write(Buffer.from('a'), 0);
        if (offLoop.mock.calls.length === 0) blocked.push(write);
      }
    } finally {
      file.close();
    }
    return blocked;
  }

  test.each([
    [2, [1]],
    [50, [1]],
    [100, [1, 101]],
    [250, [1, 251]],
  ])('if one in %i is slow, the only slow ones that block are %j', async (period, expected) => {
    const isSlow = (write: number): boolean => write % period === 1;
    const blocked = await blocking(800, (write) => (isSlow(write) ? 40 : 0.1));
    expect(blocked.filter(isSlow)).toEqual(expected);
  });

  test('a slow average keeps them off the event loop, although none stalls', async () => {
    expect(await blocking(30, (write) => (write % 2 === 0 ? 8 : 0.1))).toEqual([...Array(13).keys()]);
  });

  test('they stay on a busy event loop, except for a while after one that is long even beside its turns', async () => {
    jest.spyOn(systemClock as Required<typeof systemClock>, 'busyMs').mockReturnValue(200);
    expect(await blocking(29, (write) => (write === 2 ? 105 : 40))).toEqual([0, 1, 2, 27, 28]);
  });

  test.each([
    [29, 0],
    [30, 60],
    [40, 80],
    [1_000, 250],
  ])('a single stall of %i ms sends the next %i off the event loop', async (stallMs, count) => {
    expect(await blocking(count + 3, (write) => (write === 0 ? stallMs : 0.1))).toEqual([0, count + 1, count + 2]);
  });

  test('a second stall soon after the first sends the next 250 off the event loop', async () => {
    expect(await blocking(258, (write) => (write === 0 || write === 5 ? 30 : 0.1))).toEqual([0, 256, 257]);
  });

  test("the short stalls of a quick disk's checkpoints send none off the event loop", async () => {
    // The times of a store under full load, in which each checkpoint delays a few syncs.
    const checkpoint: Record<number, number> = { 0: 5, 4: 4, 5: 23, 70: 3, 73: 19 };
    expect(await blocking(300, (write) => checkpoint[write % 200] ?? 0.3)).toHaveLength(300);
  });
});

test('one that is absent, and not to be made, is an error', () => {
  expect(() => new SyncedFile(path)).toThrow(expect.objectContaining({ code: 'ENOENT' }));
});
