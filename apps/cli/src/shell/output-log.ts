import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { escapeControls } from '@synod/kernel';
import { writeErr } from '../commands/write-out.js';

/**
 * The `output_<ddmmyyyy_hh_mm>.log` of one run. If it cannot be created or written, one warning goes to stderr and the
 * run continues without it.
 */
export class OutputLog {
  /** The path to display; `none` if the file could not be created. */
  readonly path: string;
  #file: number | undefined;

  constructor(directory: string) {
    try {
      const { path, file } = create(directory, new Date());
      this.path = path;
      this.#file = file;
    } catch (error) {
      this.path = 'none';
      warn('cannot create the output log', error);
    }
  }

  /** Writes whole lines, each after the local time, with control characters escaped. */
  write(text: string): void {
    this.writeVerbatim(escapeControls(text).replace(/.*\n/g, `${timeOf(new Date())} $&`));
  }

  /** Writes text as it is, for programs that parse it. */
  writeVerbatim(text: string): void {
    if (this.#file === undefined) return;
    try {
      writeSync(this.#file, text);
    } catch (error) {
      this.close();
      warn('cannot write to the output log', error);
    }
  }

  /** Later writes, from commands that were still running at shutdown, are dropped. */
  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }
}

function warn(what: string, error: unknown): void {
  writeErr(`synod: ${what}: ${(error as NodeJS.ErrnoException).message}\n`);
}

/** Adds a suffix if the name is taken, so that two runs in one minute keep both logs. */
function create(directory: string, now: Date): { path: string; file: number } {
  const day = `${two(now.getDate())}${two(now.getMonth() + 1)}${now.getFullYear()}`;
  const stem = join(directory, `output_${day}_${two(now.getHours())}_${two(now.getMinutes())}`);
  for (let suffix = 0; ; suffix++) {
    const path = suffix === 0 ? `${stem}.log` : `${stem}_${suffix}.log`;
    try {
      return { path, file: openSync(path, 'wx') };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  }
}

/** `2024/10/17 11:10:31` */
function timeOf(now: Date): string {
  const day = [now.getFullYear(), now.getMonth() + 1, now.getDate()].map(two).join('/');
  return `${day} ${[now.getHours(), now.getMinutes(), now.getSeconds()].map(two).join(':')}`;
}

function two(value: number): string {
  return String(value).padStart(2, '0');
}
