import { parseFlags, wholeNumber, type ServerFlags } from '@synod/server';
import { Option } from 'commander';

export const program = 'synod-kv-server';

export interface Arguments extends ServerFlags {
  readonly id: string;
  readonly client: string;
  readonly advertiseClient?: string;
  readonly clientCertificate?: 'required' | 'optional';
  readonly quotaBytes?: number;
  readonly keepRevisions?: number;
  readonly join?: boolean;
  readonly learner?: boolean;
  readonly replacement?: boolean;
}

/** Returns undefined if it has printed the help or the version. Throws `SynodError` `config`. */
export function parseArguments(argv: readonly string[]): Arguments | undefined {
  return parseFlags<Arguments>(argv, {
    name: program,
    description: "One server of a replicated key-value store that speaks etcd's v3 protocol.",
    configuration: 'path to cluster.yaml, which lists the servers',
    manifest: new URL('../package.json', import.meta.url),
    own: [
      new Option('--id <server>', 'id of this server in the configuration').makeOptionMandatory(),
      new Option('--client <host:port>', 'address to bind for etcd clients').default('127.0.0.1:2379'),
      new Option('--advertise-client <host:port>', 'client address for the member list (default: --client)'),
      new Option('--client-certificate <rule>', 'with TLS: whether the client port requires one').choices([
        'required',
        'optional',
      ]),
      new Option('--quota-bytes <bytes>', 'refuse writes above this size of the store (default: 512 MiB)').argParser(
        wholeNumber,
      ),
      new Option(
        '--keep-revisions <count>',
        'history to keep; 0: never compact automatically (default: 100000)',
      ).argParser(wholeNumber),
      new Option('--join', 'join a running cluster through the other servers in the configuration'),
      new Option('--learner', 'with --join: stay without a vote'),
      new Option(
        '--replacement',
        'start with an empty data directory and wait to be accepted as the replacement of server --id',
      ),
    ],
  });
}
