// Imports of code that only some programs need. Such an import runs long after the program's start, so the process may
// have run out of descriptors, or a deploy may have replaced the files.
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { SynodError } from './errors.js';

/**
 * The free descriptors that the largest part needs, which is the store's server. Node opens up to about 18 of its files
 * at once. That peak varies between runs, and grows with the modules, so every such count leaves a margin.
 *
 * A higher count refuses programs that run today under a low `ulimit -n`. If a part needs more, import it in steps.
 */
const mostOpenFiles = 26;

/**
 * Returns a function that imports `part` through `load`, once. It rejects with `SynodError`: `unavailable` while the
 * process cannot open `neededFiles` more files, and `config` if the import fails.
 */
export function lateImport<T>(
  part: string,
  load: () => Promise<T>,
  { neededFiles = mostOpenFiles } = {},
): () => Promise<T> {
  let loading: Promise<T> | undefined;
  return async () => {
    if (!loading) requireFreeFiles(neededFiles);
    loading ??= apartFromCaller(load).catch((cause: Error) => {
      loading = undefined;
      throw cannotLoad(part, cause);
    });
    return loading;
  };
}

/**
 * Some modules make a constant error when they are loaded. Its stack would keep every object that awaits the import, and
 * so the first store, in memory for ever. V8 does not follow a stack through a callback such as the one below.
 */
function apartFromCaller<T>(load: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    load().then((loaded) => resolve(loaded), reject);
  });
}

/** The error for a part whose import has failed. */
export function cannotLoad(part: string, cause: Error): SynodError {
  const advice = 'If a deploy has replaced its files, reload or restart this process';
  return new SynodError('config', `${part} cannot be loaded: ${cause.message}. ${advice}`, { cause });
}

/**
 * Throws `SynodError` `unavailable` unless the process can open so many more files. Node remembers a failed import
 * permanently, so none may begin that would fail for this passing reason.
 */
export function requireFreeFiles(count: number): void {
  const opened: number[] = [];
  try {
    while (opened.length < count) opened.push(openSync(devNull, 'r'));
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const isOutOfFiles = code === 'EMFILE' || code === 'ENFILE';
    if (isOutOfFiles) throw new SynodError('unavailable', 'this process has too many open files', { cause });
  } finally {
    for (const file of opened) closeSync(file);
  }
}
