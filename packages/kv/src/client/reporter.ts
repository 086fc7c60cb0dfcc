// Where a client's warnings go, and what they advise.
import { fieldsOf, withoutNothingDone } from '@synod/kernel/internal/error-fields';
import type { Logger, Replica } from '@synod/replica';
import type { RemoteOptions } from '../options.js';

/** The `kind` of a warning for a logger. The code of a process warning is made from it, as in `SYNOD_TASK_STUCK`. */
export type WarningKind =
  | 'store-unreachable'
  | 'task-stuck'
  | 'task-lost-lock'
  | 'job-failed'
  | 'job-interrupted'
  | 'job-backlog'
  | 'job-refused';

export interface Reporter {
  /** The reason for an outage and the next step, given the error of a read. */
  explain(failure: Error): string;
  /** Never throws. The default kind is `store-unreachable`. */
  warn(message: string, kind?: WarningKind): void;
}

export function remoteReporter({ endpoints, logger }: Pick<RemoteOptions, 'endpoints' | 'logger'>): Reporter {
  // Programs could pass anything under this name before it was an option, so it is no error.
  if (logger !== undefined && typeof logger?.warn !== 'function')
    process.emitWarning('logger is ignored: it must have the method warn', { code: 'SYNOD_IGNORED_OPTION' });
  const advice = `Check \`endpoints\` (${String(endpoints)}) and \`tls\`, and that a majority of the servers is running`;
  return {
    explain: (failure) => `${reasonOf(failure)}. ${advice}`,
    warn: (message, kind) => warn(logger, message, kind),
  };
}

export function embeddedReporter(replica: Pick<Replica<never, unknown>, 'status'>, logger?: Logger): Reporter {
  const advice = 'Check that enough servers are running and reach each other; `kv.replica.status()` shows the members';
  return {
    explain: (failure) => `${replica.status().problem ?? reasonOf(failure)}. ${advice}`,
    warn: (message, kind) => warn(logger, message, kind),
  };
}

/** `problem` gives that of the server, if this process runs it. */
export function sharedReporter(dataDirectory: string, problem: () => string | undefined, logger?: Logger): Reporter {
  const advice = `See server.log in ${dataDirectory}: it names the process that runs the store, and what that waits for`;
  return {
    explain: (failure) => `${problem() ?? reasonOf(failure)}. ${advice}`,
    warn: (message, kind) => warn(logger, message, kind),
  };
}

/** Leaves out what concerns only the read, which the program has not asked for. */
function reasonOf(failure: Error): string {
  return fieldsOf(failure).problem ?? withoutNothingDone(failure);
}

/** If there is no logger, or it throws or rejects, the process gets the warning. */
function warn(logger: Logger | undefined, message: string, kind: WarningKind = 'store-unreachable'): void {
  const fallBack = (): void => warnProcess(kind, message);
  if (logger) new Promise((resolve) => resolve(logger.warn(message, { kind }))).catch(fallBack);
  else fallBack();
}

/** Emits a process warning whose code is made from the kind. */
export function warnProcess(kind: string, message: string): void {
  const code = `SYNOD_${kind.toUpperCase().replaceAll('-', '_')}`;
  process.emitWarning(message, { code });
}
