import { SynodError } from '@synod/kernel';
import { parseFlags, type ServerFlags } from '@synod/server';
import { parseUint64 } from '@synod/tokens';
import { Option } from 'commander';

export const program = 'synod-register-server';

/** The defaults of `--config` and `--data`. */
export const defaults = { config: 'tokens.yaml', data: 'synod-data/<node>' };

/** The default data folder of a node, with a name that every file system accepts. */
export function defaultDataOf(node: string): string {
  return defaults.data.replace('<node>', node.replace(/[^\p{L}\p{N}.-]/gu, '_'));
}

/** The parsed command line. */
export interface Arguments extends ServerFlags {
  readonly id: string | undefined;
  readonly host: string | undefined;
  readonly port: string | undefined;
  readonly maxRange: bigint | undefined;
  readonly replacement: boolean;
}

/** Returns undefined if it has printed the help or the version. Throws `SynodError` `config`. */
export function parseArguments(argv: readonly string[]): Arguments | undefined {
  return parseFlags<Arguments>(argv, {
    name: program,
    description: 'One node of replicated registers and tokens.',
    configuration: 'path to cluster.yaml or a token replication scheme, which assigns registers and tokens to nodes',
    manifest: new URL('../package.json', import.meta.url),
    defaults,
    aliases: { '-ip': '--host' },
    own: [
      new Option('--id <node>', 'id of this node in the configuration; default: the node with the listen address'),
      new Option('--host <host>', 'host to listen on; use with --port instead of --listen (alias: -ip)').conflicts(
        'listen',
      ),
      new Option('--port <port>', 'port to listen on; use with --host instead of --listen').conflicts('listen'),
      new Option(
        '--max-range <numbers>',
        'maximum size of the range of a token; must be the same on all nodes',
      ).argParser(readRange),
      new Option(
        '--replacement',
        'start with an empty data directory and wait to be accepted as the replacement of node --id',
      ).default(false),
    ],
  });
}

/** The `host:port` to bind, from the flags. Throws `SynodError` `config`. */
export function addressIn({ listen, host, port }: Arguments): string | undefined {
  if ((host === undefined) !== (port === undefined)) {
    throw new SynodError(
      'config',
      `--${host === undefined ? 'host' : 'port'}: is missing: --host and --port must be used together`,
    );
  }
  return host === undefined ? listen : `${bracketed(host)}:${port}`;
}

/** An IPv6 address needs brackets before a port. */
function bracketed(host: string): string {
  return host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
}

function readRange(text: string): bigint {
  const range = asUint64(text);
  if (range === 0n) throw new SynodError('config', '--max-range: must be at least 1, got 0');
  return range;
}

function asUint64(text: string): bigint {
  try {
    return parseUint64(text, '--max-range');
  } catch (cause) {
    throw new SynodError('config', (cause as Error).message, { cause });
  }
}
