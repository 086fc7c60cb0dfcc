import { readFileSync } from 'node:fs';
import { SynodError, withLongFlags } from '@synod/kernel';
import { diskIoModes, type DiskIo } from '@synod/storage';
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { logLevels, type LogLevel } from '../observation/log.js';
import type { RunOptions } from '../options.js';

/** The flags that every server has. */
export interface ServerFlags {
  readonly config: string;
  readonly data: string;
  readonly listen: string | undefined;
  readonly admin: string | undefined;
  readonly allowFaults: boolean;
  readonly failpoint: readonly string[];
  readonly links: 'all' | 'none';
  readonly logLevel: LogLevel;
  readonly logMaxBytes?: number;
  readonly logFiles?: number;
  readonly quiet: boolean;
  readonly diskIo?: DiskIo;
}

/** Describes the command-line program of one application, for `parseFlags`. */
export interface ServerCommand {
  readonly name: string;
  readonly description: string;
  /** The help text of `--config`. */
  readonly configuration: string;
  /** The command also runs without `--config`. */
  readonly isConfigOptional?: boolean;
  /** The location of the command's package.json, from which `--version` is read. */
  readonly manifest: URL;
  /** The flags that only this command has. */
  readonly own: readonly Option[];
  /** Default values of `--config` and `--data`, which make both flags optional. */
  readonly defaults?: { readonly config: string; readonly data: string };
  /** Other spellings of long flags, such as `-ip` for `--host`. */
  readonly aliases?: Readonly<Record<string, string>>;
}

/**
 * Parses the common server flags and the command's own, whose type is `Own`. Returns undefined after printing the help
 * or the version. Throws `SynodError` `config`.
 */
export function parseFlags<Own>(argv: readonly string[], command: ServerCommand): (ServerFlags & Own) | undefined {
  try {
    const parser = parserOf(command);
    const flags = [...parser.options, { long: '--help', required: false }];
    return parser.parse(withLongFlags(argv, flags, command), { from: 'user' }).opts<ServerFlags & Own>();
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return undefined;
    // Commander always starts its message with "error: ", so that prefix has to be removed here.
    throw new SynodError('config', error.message.replace(/^error: /, ''), { cause: error });
  }
}

/** Converts the common command-line flags to the options of `startServer`. */
export function runOptions(flags: ServerFlags): RunOptions {
  const { data, listen, admin, allowFaults, failpoint, links, logLevel, quiet, diskIo } = flags;
  return {
    dataDirectory: data,
    listen,
    admin,
    allowFaults,
    failpoints: failpoint,
    links,
    logLevel,
    logMaxBytes: flags.logMaxBytes,
    logFiles: flags.logFiles,
    console: !quiet,
    diskIo,
  };
}

function parserOf(command: ServerCommand): Command {
  const { name, description, configuration, isConfigOptional, manifest, own, defaults } = command;
  const config = new Option('--config <file>', configuration).default(defaults?.config);
  const parser = new Command(name)
    .description(description)
    .version(versionIn(manifest))
    .addOption(config.makeOptionMandatory(!isConfigOptional));
  for (const option of own) parser.addOption(option);
  return parser
    .requiredOption(
      '--data <directory>',
      'directory for the store and the log file; created if missing',
      defaults?.data,
    )
    .option('--listen <host:port>', 'address to bind instead of the configured one')
    .option('--admin <host:port>', 'address for health and metrics instead of the configured one')
    .option(
      '--allow-faults',
      'allow fault injection through the admin service: message loss, silence and failpoints',
      false,
    )
    .option('--failpoint <name[:hits]>', 'arm a failpoint at startup; can be repeated', gather, [])
    .addOption(new Option('--links <which>', 'peers to connect to at startup').choices(['all', 'none']).default('all'))
    .addOption(new Option('--log-level <level>', 'minimum level to log').choices(logLevels).default('info'))
    .option('--log-max-bytes <bytes>', 'rotate the log file at this size; 0: never (default: 16 MiB)', wholeNumber)
    .option('--log-files <count>', 'rotated log files to keep (default: 4)', positiveNumber)
    .addOption(new Option('--disk-io <mode>', 'keep writes, or all disk IO, off the event loop').choices(diskIoModes))
    .option('--quiet', 'log only to the file, not to standard output', false)
    .allowExcessArguments(false)
    .exitOverride()
    .configureOutput({ writeErr: () => {} }); // runServer prints the error, in one line
}

/** Parses the value of a flag. */
export function wholeNumber(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a whole number.');
}

function positiveNumber(text: string): number {
  if (wholeNumber(text) > 0) return Number(text);
  throw new InvalidArgumentError('Expected a whole number of at least 1.');
}

function gather(value: string, before: readonly string[]): readonly string[] {
  return [...before, value];
}

function versionIn(manifest: URL): string {
  return (JSON.parse(readFileSync(manifest, 'utf8')) as { version: string }).version;
}
