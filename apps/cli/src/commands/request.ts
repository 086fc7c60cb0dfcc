import { SynodError } from '@synod/kernel';
import { fieldsOf, withFields } from '@synod/kernel/internal/error-fields';
import { exitCodeOfRequest, type ExitCode } from '../exit-codes.js';
import { printFailure } from '../failure.js';

/** Makes one request. If it fails, prints the error and passes `end` an exit code that shows whether it took effect. */
export async function request(
  make: () => Promise<void>,
  { json, end }: { readonly json: boolean; readonly end: (code: ExitCode) => void },
): Promise<void> {
  try {
    await make();
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    await printFailure(inWords(error), json);
    end(exitCodeOfRequest(error));
  }
}

/** Puts an unknown outcome into the message, because text output does not show `definite`. */
function inWords(error: SynodError): SynodError {
  if (error.definite) return error;
  const reworded = new SynodError(error.code, `outcome unknown: ${error.message}`, { definite: false, cause: error });
  return withFields(reworded, fieldsOf(error));
}
