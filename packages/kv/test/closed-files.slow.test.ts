// Windows may refuse to delete a directory with an open file, so `close` must leave none.
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { realTime } from '@synod/kernel/internal/real-time';
import { until } from '@synod/kernel/testing';
import { SharedDirectory } from '@synod/server/internal/shared-directory';
import { openKv } from '../src/index.js';

/** Only Linux lists the open files of a process, and has a device that is always full. */
const onLinux = process.platform === 'linux' ? test : test.skip;
const fullDisk = '/dev/full';

let dataDirectory: string;
beforeEach(() => {
  dataDirectory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'synod-closed-')));
});
afterEach(() => {
  jest.restoreAllMocks();
  fs.rmSync(dataDirectory, { recursive: true });
});

/** The files of this process whose paths begin with `prefix`. */
function openFiles(prefix: string): string[] {
  const paths = fs.readdirSync('/proc/self/fd').map((descriptor) => {
    try {
      return fs.readlinkSync(`/proc/self/fd/${descriptor}`);
    } catch {
      return ''; // the descriptor has been closed since the listing
    }
  });
  return paths.filter((path) => path.startsWith(prefix));
}

/** Keeps the timers of one second from firing by themselves. Returns the list to which their callbacks are added. */
function holdTimersOfOneSecond(): (() => void)[] {
  const held: (() => void)[] = [];
  const { setTimeout } = realTime;
  const setOrHold = (callback: () => void, ms: number): NodeJS.Timeout => {
    if (ms !== 1_000) return setTimeout(callback, ms);
    held.push(callback);
    return setTimeout(() => {}, 0);
  };
  jest.spyOn(realTime, 'setTimeout').mockImplementation(setOrHold as typeof setTimeout);
  return held;
}

describe.each([
  { shared: false, diskIo: 'auto' },
  { shared: false, diskIo: 'async-writes' },
  { shared: true, diskIo: 'auto' },
  { shared: true, diskIo: 'async-writes' },
] as const)('with %j', (options) => {
  onLinux('no file of the data directory is open once close has resolved', async () => {
    const kv = await openKv({ dataDirectory, logMaxBytes: 200, ...options });
    await kv.put('key', 'value');
    expect(openFiles(join(dataDirectory, 'server.log'))).not.toEqual([]);
    holdTimersOfOneSecond();
    await kv.close();
    expect(openFiles(dataDirectory)).toEqual([]);
  });

  onLinux('on a full disk, close closes the log without waiting for its time limit', async () => {
    fs.symlinkSync(fullDisk, join(dataDirectory, 'server.log'));
    const kv = await openKv({ dataDirectory, logger: { debug() {}, info() {}, warn() {}, error() {} }, ...options });
    await kv.put('key', 'value');
    expect(openFiles(fullDisk)).toEqual([fullDisk]);
    holdTimersOfOneSecond();
    await kv.close();
    expect(openFiles(fullDisk)).toEqual([]);
  });
});

test('close waits a second for a log that hangs, and the shared lock is free meanwhile', async () => {
  const kv = await openKv({ dataDirectory, shared: true });
  const hungSyncs: fs.NoParamCallback[] = [];
  const hang = (_: number, callback: fs.NoParamCallback): void => void hungSyncs.push(callback);
  jest.spyOn(fs, 'fsync').mockImplementation(hang);
  const timers = holdTimersOfOneSecond();
  let isClosed = false;
  const closing = kv.close().then(() => (isClosed = true));

  const directory = await SharedDirectory.open(dataDirectory);
  try {
    await until(() => hungSyncs.length > 0);
    const unlock = await until(() => directory.lock());
    await unlock();
    await until(() => timers.length > 0);
    expect(isClosed).toBe(false);
    for (const fire of timers) fire();
    await closing;
  } finally {
    for (const finish of hungSyncs) finish(null);
    await directory.close();
  }
});
