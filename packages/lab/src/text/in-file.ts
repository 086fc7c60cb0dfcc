import { escapeLine, SynodError } from '@synod/kernel';

/**
 * An error that was met with a file, as one that names the file: it need not be one that was named. `needed`: what
 * the file should have been.
 */
export function inFile(path: string, error: unknown, needed: string): unknown {
  const name = escapeLine(path);
  if (error instanceof SynodError) return new SynodError(error.code, `${name}: ${error.message}`, { cause: error });
  const { code } = error as NodeJS.ErrnoException;
  if (code === undefined) return error;
  const why = code === 'ENOENT' ? 'no such file' : code === 'EISDIR' ? 'is a directory' : code;
  return new SynodError('invalid_argument', `${name}: ${why}; expected ${needed}`);
}
