// oxlint-disable-next-line typescript/triple-slash-reference -- other packages compile this file from source
/// <reference path="./fs-native-extensions.d.ts" />
// Loads the native addons when they are first needed, so that a store in memory works without them.
import { SynodError } from '@synod/kernel';
import { requireFreeFiles } from '@synod/kernel/internal/late-import';
import type { ClassicLevel } from 'classic-level';
import { firstLineOf } from './errors.js';
import { GlibcBinary, hasAlpineMarker, isMusl, withoutGlibcBinaries } from './musl.js';

/** A native addon is not in the deployment, or cannot run on this platform or runtime. */
export class MissingAddon extends SynodError {
  /** Why the addon cannot be loaded, in one line. */
  readonly reason: string;

  constructor(name: string, cause: unknown, advice: string = howToDeploy(name)) {
    const reason = firstLineOf(cause);
    const platform = `${process.platform}-${process.arch}${isMusl() ? ' with musl, as on Alpine' : ''}`;
    const problem = `the native addon ${name} is missing, or cannot be loaded on ${platform}`;
    super('config', `${problem} (${reason}). ${advice}`, { cause });
    this.reason = reason;
  }
}

function howToDeploy(name: string): string {
  return (
    `Deploy the whole folder node_modules/${name} with the program, and keep it out of bundles. ` +
    "In Next.js, set `serverExternalPackages: ['synod']`"
  );
}

function howToGetLevelForMusl(): string {
  if (process.arch === 'x64') return 'Set LIBC=musl in the environment, so that it takes its binary for musl';
  return (
    'It has a binary for musl only on x64. Use an image with glibc, such as node:26-slim, ' +
    'or compile it with `npm_config_build_from_source=true npm rebuild classic-level`'
  );
}

/** An addon's files are loaded one after another, so more of them need no more descriptors. */
const neededFiles = 2;

let level: Promise<typeof ClassicLevel> | undefined;

/**
 * Loads the LevelDB addon, once. Rejects with `MissingAddon` if that fails, or with `unavailable` while descriptors are
 * short, and tries again at the next call.
 */
export async function loadLevel(): Promise<typeof ClassicLevel> {
  if (!level) requireFreeFiles(neededFiles);
  try {
    level ??= importLevel();
    return await level;
  } catch (cause) {
    level = undefined;
    throw new MissingAddon('classic-level', cause, cause instanceof GlibcBinary ? howToGetLevelForMusl() : undefined);
  }
}

async function importLevel(): Promise<typeof ClassicLevel> {
  const load = async (): Promise<typeof ClassicLevel> => (await import('classic-level')).ClassicLevel;
  // classic-level ships a musl binary only for x64, and its loader detects musl only on Alpine. On other musl systems
  // the loader may choose a glibc binary.
  const mayChooseWrongly = isMusl() && !(process.arch === 'x64' && hasAlpineMarker());
  return mayChooseWrongly ? withoutGlibcBinaries('classic-level', load) : load();
}

export interface FileLocks {
  tryLock(descriptor: number, offset?: number, length?: number, options?: { shared: boolean }): boolean;
  unlock(descriptor: number, offset?: number, length?: number): void;
}

/** The version of Node-API for which fs-native-extensions is built. Node has it from 22.14 on. */
const nodeApiOfFileLocks = 10;

/**
 * Loads the addon for file locks. Rejects with `MissingAddon`, which can happen even where LevelDB works, as on musl,
 * 32-bit Linux and Deno.
 */
export async function loadFileLocks(): Promise<FileLocks> {
  const name = 'fs-native-extensions';
  // Deno lacks functions of libuv that the addon calls, and such a call ends the process.
  if (process.versions.deno) throw new MissingAddon(name, 'Deno cannot run it', 'Use Node or Bun, or Deno on Linux');
  // npm installs Synod on an unsupported Node too, and one with an older Node-API crashes when it loads the addon.
  if (Number(process.versions.napi) < nodeApiOfFileLocks)
    throw new MissingAddon(name, `Node ${process.versions.node} is too old for it`, 'Use Node 26 or newer');
  if (isMusl())
    throw new MissingAddon(name, 'it has no binary for musl', 'Mount /proc, so that LevelDB can lock instead');
  requireFreeFiles(neededFiles); // a lock needs a descriptor anyway
  try {
    return (await import('fs-native-extensions')).default;
  } catch (cause) {
    throw new MissingAddon(name, cause);
  }
}
