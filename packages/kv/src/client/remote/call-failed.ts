import type { SynodError } from '@synod/kernel';
import { outcomeError, outcomes, withoutOutcome } from '@synod/kernel/internal/error-fields';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import type { Method } from '../../protocol/protocol.js';

/**
 * Builds the error of a call that is given up. `cause` is the failure to report, and `definite` says whether all
 * attempts of the call have certainly had no effect.
 *
 * @param earlier - The failure of an earlier attempt that explains more than `cause` does. The message names it first.
 */
export function callFailed(method: Method, cause: SynodError, definite: boolean, earlier?: SynodError): SynodError {
  const last = withoutOutcome(cause);
  const problem = earlier ? `${withoutOutcome(earlier)} (last attempt: ${last})` : last;
  const outcome = definite ? outcomes.nothingDone : outcomes.unknown;
  const error = outcomeError(cause.code, `${method} failed: ${problem}`, outcome, { cause });
  const { unservedService } = connectionErrors.of(cause);
  return connectionErrors.with(error, { problem, ...(unservedService && { unservedService }) });
}
