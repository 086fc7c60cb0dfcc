import { pino, type DestinationStream, type Logger as PinoLogger } from 'pino';
import { escapeControls, type ServerEvent } from '@synod/kernel';
import { DataDirectoryError } from '../data-directory.js';
import { LogFile, maxBufferedBytes, type LogFileOptions } from './log-file.js';

export const loggerMethods = ['debug', 'info', 'warn', 'error'] as const;
export const logLevels = [...loggerMethods, 'silent'] as const;

export type LogLevel = (typeof logLevels)[number];

/** A program's own logger, such as `console`. `fields` holds `server`, the event's `kind` and its details. */
export interface Logger {
  debug(message: string, fields: Record<string, string>): void;
  info(message: string, fields: Record<string, string>): void;
  warn(message: string, fields: Record<string, string>): void;
  error(message: string, fields: Record<string, string>): void;
}

export interface LogOptions extends LogFileOptions {
  /** The lowest level that is logged. Default `info`. */
  readonly level?: LogLevel;
  /** Whether standard output gets the same lines. Default false. */
  readonly console?: boolean;
}

export interface Log {
  readonly logger: PinoLogger;
  /** Closes the file. Nothing may be logged after it. */
  close(): void;
}

/**
 * Opens a log of JSON lines. Unless `sync` is false, each is written before the logging call returns, so a SIGKILL
 * loses none. On a full disk, up to `maxBufferedBytes` of lines are buffered until a later write succeeds: a full log
 * does not stop the server. Throws `DataDirectoryError` if the file cannot be opened.
 */
export function openLog({ level = 'info', console = false, ...options }: LogOptions): Log & Pick<LogFile, 'closed'> {
  const destination = openFile(options);
  const output = console ? standardOutput() : undefined;
  // The file comes first, so that a line on the console is already in the file, unless `sync` is false.
  const write = (line: string): void => {
    destination.write(line);
    output?.write(line);
  };
  const logger = pino(
    {
      level,
      base: undefined,
      timestamp: pino.stdTimeFunctions.isoTime,
      hooks: { streamWrite: escapeControls },
      formatters: { level: (label) => ({ level: label }) },
    },
    { write },
  );
  return { logger, close: () => destination.close(), closed: destination.closed };
}

/**
 * Whether `openLog` accepts a level. The check is left to pino, because programs also pass levels such as `INFO`,
 * `trace` or `30`.
 */
export function isLogLevel(level: string): boolean {
  try {
    pino({ level }, { write: ignore });
    return true;
  } catch {
    return false;
  }
}

/**
 * Passes an event to a program's own logger. Errors of that logger are ignored, so that they cannot stop the server.
 */
export function forward({ server, level, kind, message, fields }: ServerEvent, logger: Logger): void {
  try {
    const result: unknown = logger[level](escapeControls(message), { server, kind, ...fields });
    if (result instanceof Promise) result.catch(ignore);
  } catch {
    // Ignore the logger's error. The event is not lost, because it also goes to the log file.
  }
}

function openFile(options: LogFileOptions): LogFile {
  try {
    return new LogFile(options);
  } catch (cause) {
    throw new DataDirectoryError('config', `cannot write the log ${options.file}: ${(cause as Error).message}`, {
      cause,
    });
  }
}

/** Writes to standard output on a best-effort basis. A stuck reader, a closed terminal or a full disk is ignored. */
function standardOutput(): DestinationStream {
  const { stdout } = process;
  stdout.off('error', ignore).on('error', ignore);
  return {
    write: (line) => {
      if (stdout.writableLength < maxBufferedBytes) stdout.write(line);
    },
  };
}

function ignore(): void {}
