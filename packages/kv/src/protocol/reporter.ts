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

/** Wraps the value that a task has thrown, which may be anything, even undefined. */
export interface Thrown {
  readonly error: unknown;
}

/** How the command `synod` reaches a store. It cannot reach one that is embedded and has no port. */
export type StoreAccess = { readonly flags: readonly string[]; readonly needsTlsFlags?: boolean } | 'none';

/** The most `cause` links of an error to follow, because they may form a cycle. */
const mostCauses = 16;

export interface Reporter {
  /** The reason for an outage and the next step, given the error of a read. */
  explain(failure: Error): string;
  /** Reports a warning, and never throws. The default kind is `store-unreachable`. */
  warn(message: string, kind?: WarningKind, thrown?: Thrown): void;
  /** How the `synod` commands that warnings suggest reach this store. By default they have no flags. */
  readonly access?: StoreAccess;
}

export function remoteReporter(
  options: Pick<RemoteOptions, 'endpoints' | 'logger' | 'user'> & { readonly tls?: unknown },
): Reporter {
  const { endpoints, logger, user, tls } = options;
  // A wrong `logger` only gets a warning, because programs for earlier releases could pass anything under this name.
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

/** Makes the reporter of an embedded store. `clientUrl` is the URL of the server's client port, if it has one. */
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

/** Makes the reporter of a shared store. `problem` returns why the server is not working, if this process runs it. */
export function sharedReporter(dataDirectory: string, problem: () => string | undefined, logger?: Logger): Reporter {
  const advice = `See server.log in ${dataDirectory}: it names the process that runs the store, and what that waits for`;
  return {
    explain: (failure) => `${problem() ?? reasonOf(failure)}. ${advice}`,
    warn: (...warning) => warn(logger, ...warning),
    access: { flags: ['--data', dataDirectory] },
  };
}

/** Formats a `synod kv jobs` command line for a warning. Returns undefined if that command cannot reach the store. */
export function jobsCommandOf(reporter: Reporter | undefined, args: readonly string[]): string | undefined {
  const access = reporter?.access ?? { flags: [] };
  if (access === 'none') return undefined;
  const command = `\`${commandLine(['synod', 'kv', 'jobs'], args, access.flags)}\``;
  // The TLS flags cannot be filled in, because a client has only the contents of its certificates, and not their paths.
  return access.needsTlsFlags ? `${command} with your --ca, --cert and --key` : command;
}

/**
 * Extracts the cause of an outage from the error of a probing read. The program has not made that read, so the words
 * about its outcome are left out.
 */
function reasonOf(failure: Error): string {
  return fieldsOf(failure).problem ?? withoutNothingDone(failure);
}

/** Sends a warning to the logger. If there is none, or it throws or rejects, emits a process warning instead. */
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

/** An error as `console.error` shows it, but deep enough to include a chain of `mostCauses` causes. */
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
