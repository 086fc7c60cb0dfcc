import { statSync, unwatchFile, watchFile } from 'node:fs';
import { basename } from 'node:path';
import { escapeLine } from '@synod/kernel';

const pollMs = 500;

/** For a screen without `StartOver`. */
export const adviceToRestart = 'To play it, quit and start again.';

/** A transaction file, which is read only once. Make this before the file is read, so that no edit is missed. */
export class WatchedFile {
  readonly #path: string;
  #version: string | undefined;

  constructor(path: string) {
    this.#path = path;
    this.#version = versionOf(path);
  }

  /** Reports each save until `signal` fires. It polls the path, because editors replace the file with a new one. */
  watch(signal: AbortSignal, advice: string, report: (notice: string) => void): void {
    const check = (): void => {
      const version = versionOf(this.#path);
      if (version === undefined || version === this.#version) return;
      this.#version = version;
      report(`${escapeLine(basename(this.#path))} has changed since the start. ${advice}`);
    };
    watchFile(this.#path, { interval: pollMs, persistent: false }, check);
    signal.addEventListener('abort', () => unwatchFile(this.#path, check), { once: true });
    check();
  }
}

/** Undefined for a file that is missing, and for a pipe, whose time changes with each write. */
function versionOf(path: string): string | undefined {
  try {
    const stats = statSync(path);
    return stats.isFile() ? `${stats.size} ${stats.mtimeMs}` : undefined;
  } catch {
    return undefined;
  }
}
