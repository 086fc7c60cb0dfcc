// Ranks the failures of one call's attempts, so that its error can name the one that explains most. Say that a proxy
// answers 404 for ten seconds. The deadline then cuts the last attempt short, and that timeout alone explains nothing.
import type { SynodError } from '@synod/kernel';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { isFromServer, isTransient } from '../../protocol/errors.js';

/** Whether `failure` says more than `other` about why a call does not succeed. */
export function tellsMore(failure: SynodError, other: SynodError): boolean {
  return rankOf(failure) > rankOf(other);
}

/** From the highest rank down: a server's own words, any other answer, a failed connection, and a timeout. */
function rankOf(failure: SynodError): number {
  if (isFromServer(failure)) return 3;
  if (connectionErrors.of(failure).isHttpAnswer) return 2;
  if (failure.code === 'deadline') return 0;
  return isTransient(failure) ? 1 : 2;
}
