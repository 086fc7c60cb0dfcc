import { inspect } from 'node:util';

/** Describes whatever was thrown. */
export function messageOf(error: unknown): string {
  if (error instanceof Error) return String(error.message);
  return typeof error === 'string' ? error : inspect(error, { breakLength: Infinity });
}
