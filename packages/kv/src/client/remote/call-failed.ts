import type { SynodError } from '@synod/kernel';
import { outcomeError, outcomes, withoutOutcome } from '@synod/kernel/internal/error-fields';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import type { Method } from '../../protocol/protocol.js';

/**
 * Builds the error of a call that is given up. `cause` is the failure to report, and `definite` says whether all
 * attempts of the call have certainly had no effect.
 *
 * @param stated - The error with which a server has answered an earlier attempt. The message names it first, because it
 * explains more than a dead endpoint or a timeout does.
 */
export function callFailed(method: Method, cause: SynodError, definite: boolean, stated?: SynodError): SynodError {
  const last = withoutOutcome(cause);
  const problem = stated ? `${withoutOutcome(stated)} (last attempt: ${last})` : last;
  const outcome = definite ? outcomes.nothingDone : outcomes.unknown;
  const error = outcomeError(cause.code, `${method} failed: ${problem}`, outcome, { cause });
  const { unservedService } = connectionErrors.of(cause);
  return connectionErrors.with(error, { problem, ...(unservedService && { unservedService }) });
}
