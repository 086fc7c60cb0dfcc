import { SynodError } from '@synod/kernel';
import { parseFlags, wholeNumber, type ServerFlags } from '@synod/server';
import { Option } from 'commander';

export const program = 'synod-kv-server';

export interface Arguments extends ServerFlags {
  readonly id?: string;
  readonly cluster?: string;
  readonly address?: string;
  readonly discover?: string;
  readonly voters?: number;
  readonly removeAfterMs?: number;
  readonly found: boolean;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly access?: string;
  readonly client: string;
  readonly advertiseClient?: string;
  readonly clientCertificate?: 'required' | 'optional';
  readonly quotaBytes?: number;
  readonly keepRevisions?: number;
  readonly onDivergence?: 'refuse' | 'warn';
  readonly join?: boolean;
  readonly learner?: boolean;
  readonly replacement?: boolean;
}

/** The flags that a flag cannot do without. */
const needs: Partial<Record<keyof Arguments, readonly (keyof Arguments)[]>> = {
  config: ['id'],
  join: ['config'],
  learner: ['config'],
  replacement: ['config'],
  discover: ['cluster', 'address'],
  cluster: ['discover'],
  address: ['discover'],
  voters: ['discover'],
  removeAfterMs: ['discover'],
  found: ['discover'],
  tlsCa: ['tlsCert'],
  tlsCert: ['tlsKey', 'tlsCa'],
  tlsKey: ['tlsCert'],
  access: ['tlsCert'],
};

/** Returns undefined if it has printed the help or the version. Throws `SynodError` `config`. */
export function parseArguments(argv: readonly string[]): Arguments | undefined {
  const insteadOfConfig = [
    new Option('--cluster <name>', 'name of a cluster of identical instances'),
    new Option('--address <host:port>', 'address at which the other instances reach this one'),
    new Option('--discover <where>', 'the instances: a DNS name with a port, or host:port,host:port,...'),
    new Option('--voters <count>', 'how many instances vote (default: 3)').argParser(wholeNumber),
    new Option('--remove-after-ms <ms>', 'remove an unreachable instance (default: 60000)').argParser(wholeNumber),
    new Option('--no-found', 'only join, never found a cluster'),
    new Option('--tls-ca <file>', 'certificate of the authority'),
    new Option('--tls-cert <file>', 'certificate of this server'),
    new Option('--tls-key <file>', 'private key of this server'),
    new Option('--access <file>', 'YAML file with what cluster.yaml has under access'),
  ];
  const flags = parseFlags<Arguments>(argv, {
    name: program,
    description: "One server of a replicated key-value store that speaks etcd's v3 protocol.",
    configuration:
      'path to cluster.yaml, which lists the servers; without it and --discover, the server is a single-node store',
    isConfigOptional: true,
    manifest: new URL('../package.json', import.meta.url),
    own: [
      new Option('--id <server>', 'id of this server in the configuration; optional with --discover'),
      ...insteadOfConfig.map((option) => option.conflicts('config')),
      new Option('--client <host:port>', 'address to bind for etcd clients').default('127.0.0.1:2379'),
      new Option('--advertise-client <host:port>', 'client address for the member list (default: --client)'),
      new Option('--client-certificate <rule>', 'with TLS: whether the client port requires one').choices([
        'required',
        'optional',
      ]),
      new Option(
        '--quota-bytes <bytes>',
        'refuse writes above this size of the store (default: 512 MiB, less in a heap below 1 GiB)',
      ).argParser(wholeNumber),
      new Option(
        '--keep-revisions <count>',
        'history to keep; 0: never compact automatically (default: 100000)',
      ).argParser(wholeNumber),
      new Option('--on-divergence <action>', 'if a majority contradicts its state (default: refuse)').choices([
        'refuse',
        'warn',
      ]),
      new Option('--join', 'join a running cluster through the other servers in the configuration'),
      new Option('--learner', 'with --join: stay without a vote'),
      new Option(
        '--replacement',
        'start with an empty data directory and wait to be accepted as the replacement of server --id',
      ),
    ],
  });
  if (flags) checkCombination(flags);
  return flags;
}

function checkCombination(flags: Arguments): void {
  const has = (name: string): boolean =>
    name === 'found' ? !flags.found : flags[name as keyof Arguments] !== undefined;
  const spell = (name: string): string =>
    name === 'found' ? '--no-found' : `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`;
  for (const [name, needed] of Object.entries(needs)) {
    const missing = has(name) ? needed.filter((other) => !has(other)) : [];
    if (missing.length > 0) throw new SynodError('config', `${spell(name)} needs ${missing.map(spell).join(' and ')}`);
  }
  const ofMember = ['id', 'listen'].find(has);
  if (ofMember && !has('config') && !has('discover')) {
    throw new SynodError('config', `${spell(ofMember)} needs --config or --discover`);
  }
}
