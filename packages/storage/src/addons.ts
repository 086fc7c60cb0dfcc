// oxlint-disable-next-line typescript/triple-slash-reference -- other packages compile this file from source
/// <reference path="./fs-native-extensions.d.ts" />
// Loads the native addons when they are first needed, so that a store in memory works without them.
import { SynodError } from '@synod/kernel';
import type { ClassicLevel } from 'classic-level';

/** An addon is not in the deployment, or has no binary for this platform. */
export class MissingAddon extends SynodError {
  constructor(name: string, cause: unknown) {
    const [reason] = String((cause as Partial<Error> | undefined)?.message ?? cause)
      .trim()
      .split('\n');
    const problem = `the native addon ${name} is missing, or cannot be loaded on ${process.platform}-${process.arch}`;
    const advice =
      `Deploy the whole folder node_modules/${name} with the program, and keep it out of bundles. ` +
      "In Next.js, set `serverExternalPackages: ['synod']`";
    super('config', `${problem} (${reason}). ${advice}`, { cause });
  }
}

/** Rejects with `MissingAddon`. */
export async function loadLevel(): Promise<typeof ClassicLevel> {
  try {
    return (await import('classic-level')).ClassicLevel;
  } catch (cause) {
    throw new MissingAddon('classic-level', cause);
  }
}

interface FileLocks {
  tryLock(descriptor: number): boolean;
  unlock(descriptor: number): void;
}

/** Rejects with `MissingAddon`. LevelDB has binaries for platforms that this addon lacks. Its 1.6.0 crashes Node 20. */
export async function loadFileLocks(): Promise<FileLocks> {
  try {
    return (await import('fs-native-extensions')).default;
  } catch (cause) {
    throw new MissingAddon('fs-native-extensions', cause);
  }
}
