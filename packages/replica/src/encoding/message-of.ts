import { inspect } from 'node:util';

/** Describes whatever was thrown. It must not throw itself, even for an error that `apply` has filled from a client's command. */
export function messageOf(error: unknown): string {
  const message: unknown = error instanceof Error ? error.message : error;
  return typeof message === 'string' ? message : inspect(message, { breakLength: Infinity });
}
