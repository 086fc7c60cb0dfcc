// Where a client's warnings go, and what they advise.
import { fieldsOf, withoutNothingDone } from '@synod/kernel/internal/error-fields';
import type { Logger, Replica } from '@synod/replica';
import type { RemoteOptions } from '../options.js';

const kind = 'store-unreachable';

export interface Reporter {
  /** The reason for an outage and the next step, given the error of a read. */
  explain(failure: Error): string;
  /** Never throws. */
  warn(message: string): void;
}

export function remoteReporter({ endpoints, logger }: Pick<RemoteOptions, 'endpoints' | 'logger'>): Reporter {
  // Programs could pass anything under this name before it was an option, so it is no error.
  if (logger !== undefined && typeof logger?.warn !== 'function')
    process.emitWarning('logger is ignored: it must have the method warn', { code: 'SYNOD_IGNORED_OPTION' });
  const advice = `Check \`endpoints\` (${String(endpoints)}) and \`tls\`, and that a majority of the servers is running`;
  return {
    explain: (failure) => `${reasonOf(failure)}. ${advice}`,
    warn: (message) => warn(logger, message),
  };
}

export function embeddedReporter(replica: Pick<Replica<never, unknown>, 'status'>, logger?: Logger): Reporter {
  const advice = 'Check that enough servers are running and reach each other; `kv.replica.status()` shows the members';
  return {
    explain: (failure) => `${replica.status().problem ?? reasonOf(failure)}. ${advice}`,
    warn: (message) => warn(logger, message),
  };
}

/** `problem` gives that of the server, if this process runs it. */
export function sharedReporter(dataDirectory: string, problem: () => string | undefined, logger?: Logger): Reporter {
  const advice = `See server.log in ${dataDirectory}: it names the process that runs the store, and what that waits for`;
  return {
    explain: (failure) => `${problem() ?? reasonOf(failure)}. ${advice}`,
    warn: (message) => warn(logger, message),
  };
}

/** Leaves out what concerns only the read, which the program has not asked for. */
function reasonOf(failure: Error): string {
  return fieldsOf(failure).problem ?? withoutNothingDone(failure);
}

/** If there is no logger, or it throws or rejects, the process gets the warning. */
function warn(logger: Logger | undefined, message: string): void {
  const warnProcess = (): void => process.emitWarning(message, { code: 'SYNOD_STORE_UNREACHABLE' });
  if (logger) new Promise((resolve) => resolve(logger.warn(message, { kind }))).catch(warnProcess);
  else warnProcess();
}
