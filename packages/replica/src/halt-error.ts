import { SynodError } from '@synod/kernel';
import { recognizeAcrossCopies } from '@synod/kernel/internal/copies';

/**
 * An error that stops this server. Throw it from `apply` after a failure that other servers may not have, such as a
 * full disk. Unlike any other throw, it is no outcome of the command. This server applies nothing more and ends with
 * this error, whose code is `storage_failed`. Its next start applies the command again.
 *
 * @example
 * ```ts
 * import { appendFileSync } from 'node:fs';
 * import { HaltError } from '@synod/replica';
 *
 * function apply(line: string): void {
 *   try {
 *     appendFileSync('lines.txt', `${line}\n`);
 *   } catch (cause) {
 *     throw new HaltError('lines.txt cannot be written', { cause });
 *   }
 * }
 * ```
 */
export class HaltError extends SynodError {
  static {
    recognizeAcrossCopies(this, 'HaltError');
  }

  /** Creates the error. Pass the original failure as `options.cause`. */
  constructor(message = '`apply` has halted this server', options: ErrorOptions = {}) {
    super('storage_failed', message, { ...options, definite: false });
  }
}
