// Locks `LOCK.synod` on Linux without the addon fs-native-extensions, as on Alpine and Deno.
//
// Node has no call that locks a file, but LevelDB locks the file `LOCK` of each database that it opens. So an attempt opens
// an empty database in a folder of its own, in which `LOCK` is a link to `LOCK.synod`. The folder is removed at once, and the
// database stays open for as long as the lock is held. On Linux that lock and the addon's exclude each other, also between
// containers that share a volume.
//
// It is a POSIX lock, which belongs to the process. The system grants it to a second thread too, and drops it when the
// process closes any descriptor of the file. So an attempt must not open the file while this process has it open. Worker
// threads and other copies of this module share no variable with it, but all can see the descriptors of the process.
//
// A child process inherits LevelDB's descriptor, but not the lock. Nothing ever closes such a descriptor, so it is ignored.
import { closeSync, constants, existsSync, openSync, readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { lstat, mkdtemp, readdir, rm, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { realTime } from '@synod/kernel/internal/real-time';
import { loadLevel } from './addons.js';
import { rootOf } from './errors.js';
import { LOCK_FILE, LocksUnavailable, type Unlock } from './lock-file.js';

/** The folder in which Linux lists each open descriptor of this process, as a link to its file. */
const descriptorsFolder = '/proc/self/fd';
/** The prefix of the temporary folder that each attempt to take the lock creates. */
const attemptPrefix = `${LOCK_FILE}-attempt-`;
/** The folder of an attempt counts as abandoned at this age: its process was killed, or failed to remove it. */
const abandonedAfterMs = 60_000;
/** The longest random pause before an attempt retries, after it has met another attempt in this process. */
const longestPauseMs = 10;
/** How `fcntl` says that another process holds a lock. LevelDB passes on only the text of `EAGAIN` or `EACCES`. */
const heldElsewhere = /(Resource temporarily unavailable|Permission denied)$/;
/** The error codes by which a file system says that it has no symbolic links. */
const noLinks = new Set<string | undefined>(['EPERM', 'ENOTSUP', 'ENOSYS']);

/** Whether this platform has what the other functions of this module need. */
export function hasProcessLocks(): boolean {
  return process.platform === 'linux' && existsSync(descriptorsFolder);
}

/** Resolves and rejects as `lockDirectory` does. */
export async function takeProcessLock(directory: string): Promise<Unlock | undefined> {
  const unlock = await attempt(directory, { createIfMissing: true });
  // A failed cleanup is ignored, because leftover folders do no harm.
  if (unlock) await removeAbandonedAttempts(directory).catch(() => {});
  return unlock;
}

/**
 * Tests the lock, and holds it so briefly that it hardly gets in the way of a process that wants to take it: LevelDB
 * takes it, finds no database, and releases it at once.
 */
export async function isProcessLockHeld(directory: string): Promise<boolean> {
  try {
    const unlock = await attempt(directory, { createIfMissing: false });
    await unlock?.();
    return unlock === undefined;
  } catch {
    return false;
  }
}

interface AttemptOptions {
  readonly createIfMissing: boolean;
}

async function attempt(directory: string, options: AttemptOptions): Promise<Unlock | undefined> {
  const folder = await mkdtemp(join(directory, attemptPrefix));
  try {
    const endTurn = await takeTurn(folder);
    try {
      if (isOpenInThisProcess(join(directory, LOCK_FILE))) return undefined;
      return await lockAndMark(directory, folder, options);
    } finally {
      endTurn();
    }
  } finally {
    // A failed removal is ignored, because the caller must still get the function that unlocks. The folder is left to
    // `removeAbandonedAttempts`.
    await rm(folder, { recursive: true, force: true }).catch(() => {});
  }
}

/**
 * Waits until no other attempt runs in this process, and resolves to the function that ends this one's turn. An attempt
 * announces itself by opening its folder, and only then looks for others, so of two attempts at least one sees the other.
 * If both do, both withdraw, and pauses of random length separate them. Node closes the descriptor of a thread that ends.
 */
async function takeTurn(folder: string): Promise<() => void> {
  for (;;) {
    const own = openSync(folder, 'r');
    let isAlone = false;
    try {
      isAlone = openFiles().every(({ descriptor, name }) => descriptor === own || !name.startsWith(attemptPrefix));
    } finally {
      if (!isAlone) closeSync(own);
    }
    if (isAlone) return () => closeSync(own);
    await realTime.sleep(Math.random() * longestPauseMs);
  }
}

/**
 * Whether this process has the lock file open, not counting inherited descriptors. It compares inodes, because several
 * paths may lead to the file.
 */
function isOpenInThisProcess(path: string): boolean {
  const identityOf = (file: string): string | undefined => {
    const stats = statSync(file, { bigint: true, throwIfNoEntry: false });
    return stats && `${stats.dev}:${stats.ino}`;
  };
  const wanted = identityOf(path);
  if (wanted === undefined) return false;
  const lockFiles = openFiles().filter(({ name }) => name.startsWith(LOCK_FILE));
  const sameFile = lockFiles.filter(({ descriptor }) => identityOf(`${descriptorsFolder}/${descriptor}`) === wanted);
  return sameFile.some(({ descriptor }) => !isInherited(descriptor));
}

/**
 * Whether a descriptor of the lock file looks inherited from a parent process: it is open for reading and writing, as
 * LevelDB opens it, but this process holds no lock through it.
 */
function isInherited(descriptor: number): boolean {
  let details: string;
  try {
    details = readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1');
  } catch {
    // In doubt, the descriptor counts as this process's own, so that the attempt does not open the file and drop a
    // lock.
    return false;
  }
  const flags = Number.parseInt(/^flags:\s*(\d+)/m.exec(details)?.[1] ?? '0', 8);
  const isWritable = (flags & constants.O_RDWR) !== 0;
  return isWritable && !/^lock:/m.test(details);
}

interface OpenFile {
  readonly descriptor: number;
  /** The last segment of the file's path. */
  readonly name: string;
}

function openFiles(): OpenFile[] {
  const files: OpenFile[] = [];
  for (const entry of readdirSync(descriptorsFolder)) {
    try {
      files.push({ descriptor: Number(entry), name: basename(readlinkSync(`${descriptorsFolder}/${entry}`)) });
    } catch (error) {
      const wasClosed = (error as NodeJS.ErrnoException).code === 'ENOENT';
      if (!wasClosed) throw error;
    }
  }
  return files;
}

/**
 * Takes the lock, and also keeps the lock file open for reading, as a mark for other attempts in this process.
 * LevelDB's descriptor is not enough: it looks inherited if the process has dropped the lock by copying the file, or if
 * a sandbox does not list locks. The mark is opened by Node, so no child inherits it.
 */
async function lockAndMark(directory: string, folder: string, options: AttemptOptions): Promise<Unlock | undefined> {
  const unlock = await lockThroughLevel(folder, options);
  if (!unlock) return undefined;
  try {
    const mark = openSync(join(directory, LOCK_FILE), 'r');
    let released: Promise<void> | undefined;
    return () => (released ??= unlock().finally(() => closeSync(mark)));
  } catch (error) {
    await unlock();
    throw error;
  }
}

async function lockThroughLevel(folder: string, options: AttemptOptions): Promise<Unlock | undefined> {
  const ClassicLevel = await loadLevel();
  const link = join(folder, 'LOCK');
  await symlink(join('..', LOCK_FILE), link).catch((error: NodeJS.ErrnoException) => {
    throw noLinks.has(error.code) ? new LocksUnavailable(error) : error;
  });
  const database = new ClassicLevel(folder, options);
  try {
    await database.open();
  } catch (error) {
    const cause = rootOf(error);
    if (cause.code !== 'LEVEL_LOCKED') throw cause;
    if (heldElsewhere.test(cause.message)) return undefined;
    throw new LocksUnavailable(cause);
  }
  // If someone has removed the link meanwhile, LevelDB has made and locked a file of its own, which keeps nobody out.
  const found = await lstat(link).catch(() => undefined);
  if (found?.isSymbolicLink()) return () => database.close();
  await database.close();
  return undefined;
}

async function removeAbandonedAttempts(directory: string): Promise<void> {
  const names = (await readdir(directory)).filter((name) => name.startsWith(attemptPrefix));
  for (const name of names) {
    const folder = join(directory, name);
    const { mtimeMs } = await lstat(folder);
    if (realTime.wall() - mtimeMs > abandonedAfterMs) await rm(folder, { recursive: true, force: true });
  }
}
