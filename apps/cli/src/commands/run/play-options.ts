import { Option, type Command } from 'commander';
import type { ShortPolicy } from '@synod/ledger';
import type { RunOptions } from './setup.js';
import { amount, wholeNumber } from '../arguments.js';

/** How a file is played. */
export interface PolicyChoices {
  readonly short: ShortPolicy;
  readonly concurrent: boolean;
}

/** The options of `synod up` and `synod run`. */
export interface PlayChoices extends RunOptions, PolicyChoices {}

/** The file and the flags that `synod up` and `synod run` share. */
export function withPlayOptions(command: Command): Command {
  return withPolicy(command)
    .argument(
      '[file]',
      'transaction file in CSV format (default: ./test.csv if it exists, otherwise the bundled example)',
    )
    .option(
      '--servers <n>',
      'number of servers, named S1 to Sn; each is the home of one account with the same name',
      wholeNumber,
    )
    .option('--config <cluster.yaml>', 'read servers, accounts and balances from this file')
    .option('--initial <amount>', 'initial balance of every account', amount)
    .option('--data <dir>', 'keep data in this directory, and resume from any data already there');
}

/** The flags that say how a file is played. */
export function withPolicy(command: Command): Command {
  return command
    .addOption(
      new Option('--short <policy>', 'whether to queue or reject a transfer with insufficient funds')
        .choices(['queue', 'reject'])
        .default('queue'),
    )
    .option('--concurrent', 'run accounts in parallel, each in file order; results are not reproducible', false);
}
