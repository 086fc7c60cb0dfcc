import { recognizeAcrossCopies } from './copies.js';

/** A broken invariant: the program is wrong, not its input. The process that sees one stops. */
export class InvariantError extends Error {
  static {
    recognizeAcrossCopies(this, 'InvariantError');
  }

  override readonly name = 'InvariantError';
}

/**
 * Asserts an invariant, in production too. `message` says what was expected. Pass a function on hot paths, where
 * building the text would cost more than the check.
 */
export function invariant(condition: unknown, message: string | (() => string)): asserts condition {
  if (condition) return;
  throw new InvariantError(`invariant broken: ${typeof message === 'string' ? message : message()}`);
}
