// Where a client's warnings go, and what they advise.
import { inspect } from 'node:util';
import { commandLine } from '@synod/kernel/internal/command-line';
import { fieldsOf, withoutNothingDone } from '@synod/kernel/internal/error-fields';
import type { Logger, Replica } from '@synod/replica';
import type { RemoteOptions } from './options.js';

/** The `kind` of a warning for a logger. The code of a process warning is made from it, as in `SYNOD_TASK_STUCK`. */
export type WarningKind =
  | 'store-unreachable'
  | 'task-stuck'
  | 'task-lost-lock'
  | 'job-failed'
  | 'job-interrupted'
  | 'job-backlog'
  | 'job-refused'
  | 'job-missed'
  | 'job-clock'
  | 'job-time-zone'
  | 'job-pattern'
  | 'job-keep'
  | 'job-paused'
  | 'job-defined-twice';

/** The last sentence of the warning `task-stuck`. */
export const hangingTaskAdvice = 'To go on without a task that hangs, see docs/reference/jobs.md#a-task-that-hangs';

/** What a task has thrown, which may be any value. */
export interface Thrown {
  readonly error: unknown;
}

/** How the command `synod` reaches a store. It cannot reach one that is embedded and has no port. */
export type StoreAccess = { readonly flags: readonly string[]; readonly needsTlsFlags?: boolean } | 'none';

/** A chain of causes may be a circle. */
const mostCauses = 16;

export interface Reporter {
  /** The reason for an outage and the next step, given the error of a read. */
  explain(failure: Error): string;
  /** Never throws. The default kind is `store-unreachable`. */
  warn(message: string, kind?: WarningKind, thrown?: Thrown): void;
  /** Default: without flags. */
  readonly access?: StoreAccess;
}

export function remoteReporter(
  options: Pick<RemoteOptions, 'endpoints' | 'logger' | 'user'> & { readonly tls?: unknown },
): Reporter {
  const { endpoints, logger, user, tls } = options;
  // Programs could pass anything under this name before it was an option, so it is no error.
  if (logger !== undefined && typeof logger?.warn !== 'function')
    process.emitWarning('logger is ignored: it must have the method warn', { code: 'SYNOD_IGNORED_OPTION' });
  const advice = `Check \`endpoints\` (${String(endpoints)}) and \`tls\`, and that a majority of the servers is running`;
  const flags = ['--connect', String(endpoints).replaceAll(/\s/g, ''), ...(user === undefined ? [] : ['--user', user])];
  return {
    explain: (failure) => `${reasonOf(failure)}. ${advice}`,
    warn: (...warning) => warn(logger, ...warning),
    access: { flags, needsTlsFlags: tls !== undefined },
  };
}

/** `clientUrl`: that of its client port, if it has one. */
export function embeddedReporter(
  replica: Pick<Replica<never, unknown>, 'status'>,
  logger?: Logger,
  clientUrl?: string,
): Reporter {
  const advice = 'Check that enough servers are running and reach each other; `kv.replica.status()` shows the members';
  return {
    explain: (failure) => `${replica.status().problem ?? reasonOf(failure)}. ${advice}`,
    warn: (...warning) => warn(logger, ...warning),
    access: clientUrl ? { flags: ['--connect', clientUrl], needsTlsFlags: clientUrl.startsWith('https:') } : 'none',
  };
}

/** `problem` gives that of the server, if this process runs it. */
export function sharedReporter(dataDirectory: string, problem: () => string | undefined, logger?: Logger): Reporter {
  const advice = `See server.log in ${dataDirectory}: it names the process that runs the store, and what that waits for`;
  return {
    explain: (failure) => `${problem() ?? reasonOf(failure)}. ${advice}`,
    warn: (...warning) => warn(logger, ...warning),
    access: { flags: ['--data', dataDirectory] },
  };
}

/** See `ClientContext.jobsCommand`. */
export function jobsCommandOf(reporter: Reporter | undefined, args: readonly string[]): string | undefined {
  const access = reporter?.access ?? { flags: [] };
  if (access === 'none') return undefined;
  const command = `\`${commandLine(['synod', 'kv', 'jobs'], args, access.flags)}\``;
  // A client has the contents of its certificates, and not their paths.
  return access.needsTlsFlags ? `${command} with your --ca, --cert and --key` : command;
}

/** Leaves out what concerns only the read, which the program has not asked for. */
function reasonOf(failure: Error): string {
  return fieldsOf(failure).problem ?? withoutNothingDone(failure);
}

/** If there is no logger, or it throws or rejects, the process gets the warning. */
function warn(
  logger: Logger | undefined,
  message: string,
  kind: WarningKind = 'store-unreachable',
  thrown?: Thrown,
): void {
  const error = thrown && wholeTextOf(thrown.error);
  const fields: Record<string, string> = error === undefined ? { kind } : { kind, error };
  const fallBack = (): void => warnProcess(kind, message, error);
  if (logger) new Promise((resolve) => resolve(logger.warn(message, fields))).catch(fallBack);
  else fallBack();
}

/** Emits a process warning whose code is made from the kind. Node prints `detail` below the message. */
export function warnProcess(kind: string, message: string, detail?: string): void {
  const code = `SYNOD_${kind.toUpperCase().replaceAll('-', '_')}`;
  process.emitWarning(message, detail === undefined ? { code } : { code, detail });
}

/** An error as `console.error` shows it, but with all its causes, however deep they lie. */
function wholeTextOf(error: unknown): string {
  try {
    let causes = 0;
    for (let link = error; causes < mostCauses && (link as Error | undefined)?.cause !== undefined; causes++) {
      link = (link as Error).cause;
    }
    // The last cause may be an AggregateError, whose errors lie two levels down.
    return inspect(error, { depth: causes + 2 });
  } catch {
    return 'a value that throws when it is read';
  }
}
