// Explains to a command why nobody answers for the shared store in a data directory.
import { existsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { SynodError } from '@synod/kernel';
import { isLocked } from '@synod/storage';
import { openedElsewhere } from '@synod/storage/internal/other-owner';
import { sharedMountOf } from '@synod/storage/internal/shared-mount';
import { logIn, storeIn } from '../data-directory.js';
import { lastRunIn, type LastRun } from '../observation/last-run.js';

const otherHostAdvice =
  'Run this command on the host that uses the store. Never open it from a second host, because that can destroy writes';

/** `folderName` is the folder of the sockets, and of the lock for serving them. */
export async function notServed(path: string, folderName: string): Promise<SynodError> {
  const reason = await whyNotServed(path, folderName);
  return new SynodError('unavailable', `no shared store is running in ${path}: ${reason}`);
}

async function whyNotServed(path: string, folderName: string): Promise<string> {
  if (!existsSync(path)) return 'there is no such directory';
  const hasStore = existsSync(storeIn(path));
  const lastRun = await lastRunIn(logIn(path));
  const obstacle = hasStore ? await obstacleToStart(path, lastRun) : undefined;
  if (obstacle) return obstacle;
  if (await isLocked(join(path, folderName))) return 'a process has locked it, but does not serve its socket';
  if (await isLocked(storeIn(path))) return 'a process has opened the store without `shared: true`';
  if (hasStore) {
    const sign = await signOfOtherHost(path, lastRun);
    return sign ? `${sign}. ${otherHostAdvice}` : 'start a program that opens it with `shared: true`';
  }
  if (existsSync(logIn(path)))
    return 'its folder `store` is gone, although a store has run there. Put it back, or restore a backup';
  return 'it is not the `dataDirectory` of a store';
}

/**
 * Looks in the log and at the free disk space for a reason why the store cannot start. The lock does not reveal a
 * failing process, which releases it between its attempts.
 */
async function obstacleToStart(path: string, lastRun: LastRun): Promise<string | undefined> {
  const advice = 'Remove that cause; the processes that share the store then take it up again';
  if (lastRun.kind === 'failed') {
    if (lastRun.message.includes(openedElsewhere))
      return `its owner has stopped, because another host has opened the store, or files were copied over it. ${otherHostAdvice}`;
    return `its server has failed, and server.log says ${JSON.stringify(lastRun.message)}. ${advice}`;
  }
  // The log shows no failure, but a full disk may have kept the failure from being logged.
  const space = await statfs(path).catch(() => undefined);
  return space && space.blocks > 0 && space.bavail === 0 ? `its disk is full. ${advice}` : undefined;
}

/** Neither the locks nor the socket of an owner on another host need be visible here, so the log must tell. */
async function signOfOtherHost(path: string, lastRun: LastRun): Promise<string | undefined> {
  if (lastRun.kind === 'unknown') {
    const mount = await sharedMountOf(path);
    return mount && `it is on ${mount}, so another host may be using it`;
  }
  if (lastRun.kind !== 'unfinished') return undefined;
  const { pid, host } = lastRun;
  if (pid === undefined) {
    return 'server.log shows no stop. If its owner has ended, open it with `shared: true`. Otherwise the owner may be on another host';
  }
  const wasKilledHere = host === hostname() && !isAlive(pid);
  if (wasKilledHere) return undefined;
  return `server.log says that the process ${pid} on ${host} runs it, which was killed or cannot be reached from here`;
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
