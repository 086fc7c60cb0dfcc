import { escapeLine, SynodError } from '@synod/kernel';

/**
 * Adds the file's path to an error, because it may be a default that the user never named. `needed` describes the
 * expected file.
 */
export function inFile(path: string, error: unknown, needed: string): unknown {
  const name = escapeLine(path);
  if (error instanceof SynodError) return new SynodError(error.code, `${name}: ${error.message}`, { cause: error });
  const { code } = error as NodeJS.ErrnoException;
  if (code === undefined) return error;
  const why = code === 'ENOENT' ? 'no such file' : code === 'EISDIR' ? 'is a directory' : code;
  return new SynodError('invalid_argument', `${name}: ${why}; expected ${needed}`);
}
