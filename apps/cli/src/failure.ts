import { toJson } from '@synod/client';
import { escapeLine, SynodError } from '@synod/kernel';
import { writeErr, writeOut } from './commands/write-out.js';

/** What is told by its message alone. Anything else is a mistake in the program, and keeps its stack trace. */
export type Failure = SynodError | NodeJS.ErrnoException;

/** Whether it is a `SynodError`, or tells of a file or folder that can not be made, read or written. */
export function isFailure(error: unknown): error is Failure {
  return error instanceof SynodError || (typeof error === 'object' && error !== null && 'syscall' in error);
}

/** Says on stderr what failed, but for a reader that went away, such as `head -1`; with `json` also on stdout. */
export async function tellFailure(failure: Failure, json: boolean): Promise<void> {
  // The system's message is one line, with a path in it. Ours may list several problems.
  const message = failure instanceof SynodError ? failure.message : escapeLine(failure.message);
  if (failure.code !== 'EPIPE') writeErr(`synod: ${message}\n`);
  if (json) await writeFailure(failure);
}

/** The failure as the JSON object that docs/reference/formats.md describes, on stdout. */
export async function writeFailure(failure: Failure): Promise<void> {
  const { code, message } = failure;
  const definite = failure instanceof SynodError ? failure.definite : true;
  // Who does not read stdout any more has stderr and the exit code.
  await writeOut(`${toJson({ error: { code, message, definite } })}\n`).catch(() => {});
}
