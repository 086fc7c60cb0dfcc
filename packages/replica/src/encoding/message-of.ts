import { inspect } from 'node:util';

/**
 * Describes a thrown value as text. An error's `message` need not be a string, because `apply` may have copied it from
 * a client's command.
 */
export function messageOf(error: unknown): string {
  const message: unknown = error instanceof Error ? error.message : error;
  return typeof message === 'string' ? message : inspect(message, { breakLength: Infinity });
}
