import { defaultLimits } from '@synod/paxos';
import { parseFlags, type ServerFlags } from '@synod/server';
import { InvalidArgumentError, Option } from 'commander';

export const program = 'synod-paxos-server';

/** The parsed command line. */
export interface Arguments extends ServerFlags {
  readonly id: string;
  readonly queueRounds: 'automatic' | 'on-request';
  readonly commitIntervalMs?: number;
  readonly snapshotEntries: number;
  readonly replacement: boolean;
}

/** Returns undefined if it has printed the help or the version. Throws `SynodError` `config`. */
export function parseArguments(argv: readonly string[]): Arguments | undefined {
  return parseFlags<Arguments>(argv, {
    name: program,
    description: 'One server of a replicated bank ledger.',
    configuration: 'path to cluster.yaml, which lists the servers and accounts',
    manifest: new URL('../package.json', import.meta.url),
    own: [
      new Option('--id <server>', 'id of this server in the configuration').makeOptionMandatory(),
      new Option('--queue-rounds <when>', 'when to start rounds for pending transfers')
        .choices(['automatic', 'on-request'])
        .default('automatic'),
      new Option(
        '--commit-interval-ms <ms>',
        'start a round this long after a local transfer; default: never',
      ).argParser(wholeNumber),
      new Option('--snapshot-entries <number>', 'send a snapshot to a peer that is more than this many entries behind')
        .argParser(wholeNumber)
        .default(defaultLimits.snapshotEntries),
      new Option(
        '--replacement',
        'start with an empty data directory and wait to be accepted as the replacement of server --id',
      ).default(false),
    ],
  });
}

function wholeNumber(text: string): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(number)) return number;
  throw new InvalidArgumentError('Expected a whole number of at least 0.');
}
