import { randomBytes } from 'node:crypto';
import {
  constants,
  createReadStream,
  existsSync,
  readlinkSync,
  realpathSync,
  statSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import { open, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, sep } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { SynodError } from '@synod/kernel';
import { emptied, openWritable } from '@synod/server/writable';
import { spoolName, syncPath } from '@synod/storage';
import { renameWhenFree } from '@synod/storage/internal/portable-files';
import { remove, undoOnFailure, withTemporaryDirectory } from './undo.js';

/** Writes a regular file, which it may also read back. A file that `isSpooled` is in the system's temporary directory. */
type Write<T> = (file: string, isSpooled: boolean) => Promise<T>;

/** As many links as Linux follows. */
const maxLinks = 40;
/** Where `/dev/stdout` and `/dev/fd/N` lead. These names stand for open files, and cannot be replaced. */
const descriptor = /^\/(?:dev|proc\/(?<pid>\d+)(?:\/task\/\d+)?)\/fd\/(?<number>\d+)$/;

/**
 * Lets `write` fill a temporary file, which then takes the place of the file that `path` leads to, with that file's mode and,
 * if permitted, its owner. A new file can be read only by its owner. A pipe or a device receives the contents instead. If
 * `write` fails or a signal comes, `path` stays as it was.
 */
export async function replaceFile<T>(path: string, write: Write<T>): Promise<T> {
  const old = await stat(path).catch(() => undefined);
  if (old && (old.isDirectory() || isSpecial(path, old))) return writeThrough(path, write);
  return undoOnFailure(async (undo) => {
    const [target, partial] = makePartial(path);
    undo(() => remove(partial));
    const result = await write(partial, false);
    const file = await open(partial, 'r+');
    try {
      if (old) {
        // Only root may give a file away, and some file systems have no owners or modes.
        await file
          .chown(old.uid, old.gid)
          .catch(() => file.chown(-1, old.gid))
          .catch(() => {});
        await file.chmod(old.mode).catch(() => {});
      }
      await file.sync();
    } finally {
      await file.close();
    }
    await renameWhenFree(partial, target);
    await syncPath(dirname(target));
    return result;
  });
}

/**
 * Lets `write` open and write `path` in place. If it fails or a signal comes, a file that it has created and left empty is
 * removed. For a pipe or a device it gets a temporary file, whose contents are sent there at the end.
 */
export async function withOutputFile<T, Path extends string | undefined>(
  path: Path,
  write: (file: Path | string) => Promise<T>,
): Promise<T> {
  if (path === undefined) return write(path);
  const old = await stat(path).catch(() => undefined);
  if (old) return isSpecial(path, old) ? writeThrough(path, write) : write(path);
  return undoOnFailure((undo) => {
    undo(() => {
      if (statSync(path).size === 0) remove(followLinks(path));
    });
    return write(path);
  });
}

/** Writes the file that an option names, as {@link withOutputFile} does. */
export function saveFile(option: string, path: string, contents: string | Uint8Array): Promise<void> {
  return withOutputFile(path, async (name) => {
    const file = await emptied(await openWritable(option, name));
    await file.writeFile(contents).finally(() => file.close());
  });
}

/** Whether `path` is a name of this process's standard output, such as `/dev/stdout`. */
export function isStandardOutput(path: string | undefined): boolean {
  return path !== undefined && existsSync(path) && standardStreamAt(path) === process.stdout;
}

/** The path at the end of a chain of symbolic links. Unlike for `realpath`, no file needs to be there. */
export function followLinks(path: string): string {
  for (let links = 0; links <= maxLinks; links++) {
    const directory = realpathSync.native(dirname(path));
    const real = join(directory, basename(path)) + (path.endsWith(sep) ? sep : '');
    if (descriptor.test(real)) return real;
    try {
      const target = readlinkSync(real);
      // Not `join`, which would resolve a `..` without looking at the links before it.
      path = isAbsolute(target) ? target : directory + sep + target;
    } catch {
      return real; // it is not a link
    }
  }
  return realpathSync.native(path); // fails with the system's error for a loop
}

/** A path that cannot be opened is a mistake in the command, which must not be taken for damaged data. */
export function refusePath(verb: string, path: string): (cause: unknown) => never {
  return (cause) => {
    // Node's message continues with the system call and the path, and no field holds the part before them.
    throw new SynodError('config', `cannot ${verb} ${path}: ${(cause as Error).message.split(',')[0]}`, { cause });
  };
}

function isSpecial(path: string, stats: Stats): boolean {
  return stats.isFile() ? descriptor.test(followLinks(path)) : !stats.isDirectory();
}

function standardStreamAt(path: string): NodeJS.WriteStream | undefined {
  const { pid = process.pid, number } = descriptor.exec(followLinks(path))?.groups ?? {};
  if (Number(pid) !== process.pid) return undefined;
  if (number === '1') return process.stdout;
  return number === '2' ? process.stderr : undefined;
}

/** Creates an empty file beside the one that `path` leads to. */
function makePartial(path: string): [target: string, partial: string] {
  try {
    const target = followLinks(path);
    const partial = `${target}.${randomBytes(4).toString('hex')}.partial`;
    writeFileSync(partial, '', { flag: 'wx', mode: 0o600 });
    return [target, partial];
  } catch (error) {
    return refusePath('write', path)(error);
  }
}

/** Opens `path` before the work begins, so that the reader of a pipe sees its end even if the work fails. */
async function writeThrough<T>(path: string, write: Write<T>): Promise<T> {
  // Standard output may be a socket, which cannot be opened by name.
  const stream = standardStreamAt(path);
  const stats = await stat(path);
  const flags = stats.isFile() ? 'a' : constants.O_WRONLY;
  const output = stream ? undefined : await open(path, flags).catch(refusePath('write', path));
  try {
    return await withTemporaryDirectory(async (directory) => {
      const file = join(directory, spoolName);
      await writeFile(file, '');
      const result = await write(file, true);
      try {
        if (stream) await pipeline(createReadStream(file), stream, { end: false });
        if (output) await writeFile(output, createReadStream(file));
        if (stats.isBlockDevice()) await output?.sync();
      } catch (cause) {
        throw new SynodError('storage_failed', `cannot write ${path}: ${(cause as Error).message}`, { cause });
      }
      return result;
    });
  } finally {
    await output?.close();
  }
}
