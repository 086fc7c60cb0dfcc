import type { Command } from 'commander';
import { addressPattern, quote } from '@synod/cluster/vocabulary';
import { SynodError } from '@synod/kernel';
import { renderReplaced } from './answers/replace-answer.js';
import { exitCodeHelp, type ExitCode } from '../exit-codes.js';
import { replaceServer } from '../cluster/replace-server.js';
import { writeFound } from './write-out.js';
import { milliseconds } from './arguments.js';
import { request } from './request.js';
import { addressesIn } from './target-options.js';

type End = (code: ExitCode) => void;

interface ReplaceChoices {
  readonly connect: string | undefined;
  /** Seconds on the command line, milliseconds here. */
  readonly timeout: number | undefined;
  readonly json: boolean;
}

const maxTimeout = 3_600;
const defaultTimeoutMs = 30_000;

/** `synod cluster replace`: another server, on another disk, takes the place of one that is gone. */
export function addCluster(program: Command, end: End): void {
  const cluster = program.command('cluster').description('manage cluster membership');
  cluster
    .command('replace')
    .argument('<server>', 'name of the server to replace, such as S4')
    .argument('<host:port>', 'address of the new server')
    .description('replace a permanently lost server with a new one that was started with --replacement')
    .option('--connect <host:port,…>', 'servers to contact (default: those in the configuration of the new server)')
    .option(
      '--timeout <seconds>',
      `how long to keep retrying (default: ${defaultTimeoutMs / 1000})`,
      milliseconds({ least: 1, most: maxTimeout }),
    )
    .option('--json', 'print the result or the error as one JSON object', false)
    .addHelpText('after', exitCodeHelp)
    .action((server: string, address: string, choices: ReplaceChoices) => replace(server, address, choices, end));
}

function replace(server: string, address: string, choices: ReplaceChoices, end: End): Promise<void> {
  const { connect, timeout: timeoutMs = defaultTimeoutMs, json } = choices;
  return request(
    async () => {
      if (!addressPattern.test(address)) {
        throw new SynodError('invalid_argument', `${quote(address)} is not host:port, for example 127.0.0.1:7001`);
      }
      const ask = connect === undefined ? undefined : addressesIn(connect);
      const { answer, hasLedger } = await replaceServer({ server, address, ask, timeoutMs });
      await writeFound(answer, { json, render: (found) => renderReplaced(found, hasLedger) });
    },
    { json, end },
  );
}
