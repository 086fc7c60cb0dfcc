import { openSync } from 'node:fs';
import { pino, type DestinationStream, type Logger as PinoLogger } from 'pino';
import { escapeControls, type ServerEvent } from '@synod/kernel';
import { DataDirectoryError } from '../data-directory.js';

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

export interface LogOptions {
  readonly file: string;
  /** Default `info`. */
  readonly level?: LogLevel;
  /** Whether standard output gets the same lines. Default false. */
  readonly console?: boolean;
  /** False: the file is written off the event loop, and a SIGKILL may lose its last lines. Default true. */
  readonly sync?: boolean;
}

export interface Log {
  readonly logger: PinoLogger;
  /** Closes the file. Nothing may be logged after it. */
  close(): void;
}

/** So many bytes of lines wait for a disk, or a reader, that takes none; later ones are lost. */
const mostWaiting = 1 << 20;

/**
 * Lines of JSON, each written before the call that logs it returns: a SIGKILL loses none. On a full disk they wait for the
 * next one that finds room: that the store has none ends a server, not that its log has none. Throws `DataDirectoryError`
 * if the file can not be written.
 */
export function openLog({ file, level = 'info', console = false, sync = true }: LogOptions): Log {
  const destination = openFile(file, sync);
  const destinations = console ? [destination, standardOutput()] : [destination];
  const logger = pino(
    {
      level,
      base: undefined,
      timestamp: pino.stdTimeFunctions.isoTime,
      hooks: { streamWrite: escapeControls },
      formatters: { level: (label) => ({ level: label }) },
    },
    pino.multistream(destinations.map((stream) => ({ level: 'debug', stream }))),
  );
  return { logger, close: () => destination.end() };
}

/** Passes an event to a program's logger, whose failure is no failure of the server. */
export function forward({ server, level, kind, message, fields }: ServerEvent, logger: Logger): void {
  try {
    const result: unknown = logger[level](escapeControls(message), { server, kind, ...fields });
    if (result instanceof Promise) result.catch(ignore);
  } catch {
    // The log file has the event.
  }
}

function openFile(file: string, sync: boolean): ReturnType<typeof pino.destination> {
  try {
    return pino
      .destination({ dest: sync ? file : openSync(file, 'a'), sync, maxLength: mostWaiting })
      .on('error', () => {});
  } catch (cause) {
    throw new DataDirectoryError('config', `cannot write the log ${file}: ${(cause as Error).message}`, { cause });
  }
}

/** For whoever looks. That nobody does, that its terminal is gone or its disk is full, concerns no server. */
function standardOutput(): DestinationStream {
  const { stdout } = process;
  stdout.off('error', ignore).on('error', ignore);
  return { write: (line) => void (stdout.writableLength < mostWaiting && stdout.write(line)) };
}

function ignore(): void {}
