import { toJson } from '@synod/client/internal/to-json';
import { escapeLine, SynodError } from '@synod/kernel';
import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';
import { writeErr, writeOut } from './commands/write-out.js';

/** An expected error, printed as its message alone. Any other error is a bug and keeps its stack trace. */
export type Failure = SynodError | NodeJS.ErrnoException;

/** For a failure that stands for the outcome of a transfer. */
export const transferErrors: FieldsOfErrors<{ readonly reasonCode?: string | undefined }> = errorFields();

/** Whether it is a `SynodError` or the error of a system call, such as a file that cannot be opened. */
export function isFailure(error: unknown): error is Failure {
  return error instanceof SynodError || (typeof error === 'object' && error !== null && 'syscall' in error);
}

/** Prints a failure to stderr, unless it is a broken pipe (as with `head -1`). With `json`, also to stdout. */
export async function printFailure(failure: Failure, json: boolean): Promise<void> {
  // The system's message is one line, with a path in it. Ours may list several problems.
  const message = failure instanceof SynodError ? failure.message : escapeLine(failure.message);
  if (failure.code !== 'EPIPE') writeErr(`synod: ${message}\n`);
  if (json) await writeFailure(failure);
}

/** Writes the failure to stdout as the JSON object that docs/reference/formats.md describes. */
export async function writeFailure(failure: Failure): Promise<void> {
  const { code, message } = failure;
  const definite = failure instanceof SynodError ? failure.definite : true;
  const { reasonCode } = transferErrors.of(failure);
  // If stdout is closed, stderr and the exit code still report the failure.
  await writeOut(`${toJson({ error: { code, message, definite, reasonCode } })}\n`).catch(() => {});
}
