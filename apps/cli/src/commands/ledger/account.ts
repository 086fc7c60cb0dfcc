import { Option, type Command } from 'commander';
import { connect, type LedgerClient } from '@synod/client';
import { SynodError } from '@synod/kernel';
import { exitCodeHelp, type ExitCode } from '../../exit-codes.js';
import { renderAccounts, renderBalances, renderCommitted, renderTransfer } from './account-answers.js';
import { amount, countOf, milliseconds, wholeNumber } from '../arguments.js';
import { isoDate, Zone } from './iso-date.js';
import { request } from '../request.js';
import { statement } from './statement.js';
import { namedIn, type ClusterChoices } from '../target-options.js';
import { committing, pending, transfer, withdraw } from './transfers.js';
import { writeFound } from '../write-out.js';

type End = (code: ExitCode) => void;

interface Choices extends ClusterChoices {
  /** Seconds on the command line, milliseconds here. */
  readonly timeout: number;
  readonly json: boolean;
}

interface ReadChoices extends Choices {
  readonly requireMajority?: true;
}

/** `synod account …` and `synod transfer`: requests to a running ledger. */
export function addAccount(program: Command, end: End): void {
  const account = program.command('account').description('open and read accounts, and withdraw pending transfers');
  const opening = account
    .command('open')
    .description('open accounts with a balance of 0; repeating it is safe')
    .argument('<account...>', 'names of the new accounts')
    .requiredOption('--home <server>', 'the server that executes their outgoing transfers');
  withLedger(opening, end, open);
  withLedger(account.command('list').description('list all accounts with their committed balances'), end, list);
  const reading = account
    .command('balance')
    .description('show a balance as its home knows it')
    .argument('<account>', 'name of the account')
    .addOption(majorityOption())
    .option('--committed', 'ask a majority for only the committed balance, which works while the home is down');
  withLedger(reading, end, balance);
  const stating = account
    .command('statement')
    .description('list the committed movements of an account')
    .argument('<account>', 'name of the account')
    .option('--since <date>', 'start of the period, included: an ISO date, such as 2026 or 2026-05-31', isoDate)
    .option('--until <date>', 'end of the period, not included', isoDate)
    .option(
      '--zone <name>',
      'time zone of dates and times, such as Europe/Berlin (default: UTC)',
      (name) => new Zone(name),
    )
    .option('--after <number>', 'leave out the movements up to this number', wholeNumber)
    .option('--last <n>', 'only the latest movements', countOf('movements'))
    .option('--limit <n>', 'at most this many movements', countOf('movements'))
    .addOption(
      new Option('--follow', 'go on with each new movement once a block holds it, until Ctrl-C').conflicts('until'),
    )
    .addOption(majorityOption())
    .addOption(new Option('--csv', 'print CSV for a spreadsheet').conflicts('json'));
  withLedger(stating, end, statement);
  const finding = account
    .command('lookup')
    .description('show what became of a transfer, without executing it')
    .argument('<account>', 'the account that pays')
    .argument('<id>', 'id of the transfer')
    .addOption(majorityOption());
  withLedger(finding, end, lookup);
  const queueing = account
    .command('pending')
    .description('list the transfers that wait for money, in the order in which they will be paid')
    .argument('<account>', 'the account that pays');
  withLedger(queueing, end, pending);
  const withdrawing = account
    .command('withdraw')
    .description('take back a pending transfer; fails if it was already paid')
    .argument('<account>', 'the account that pays')
    .argument('<id>', 'id of the transfer');
  withLedger(withdrawing, end, withdraw);
  const paying = program
    .command('transfer')
    .description('transfer money between two accounts of a ledger')
    .argument('<from>', 'the account that pays')
    .argument('<to>', 'the account that is paid')
    .argument('<amount>', 'a whole number', amount)
    .option('--id <id>', 'executed at most once for this id (default: a new one)')
    .option('--memo <text>', 'a note of up to 256 bytes')
    .addOption(
      new Option('--short <policy>', 'what to do if funds are insufficient')
        .choices(['queue', 'reject'])
        .default('queue'),
    )
    .addOption(
      new Option('--durability <level>', "wait for the home's disk, or for a block, which credits the receiver")
        .choices(['local', 'committed'])
        .default('local'),
    )
    .addOption(
      new Option(
        '--require-commit',
        'exit with 0 only if a block holds the transfer; implies --short reject and --durability committed',
      ).implies(committing),
    );
  withLedger(paying, end, transfer);
}

function majorityOption(): Option {
  return new Option('--require-majority', 'fail unless a majority confirms that no committed transfer is missing');
}

/** Adds the flags that name a ledger, and an action that calls `run` with a client, the flags and the arguments. */
function withLedger<C extends Choices, Args extends unknown[]>(
  command: Command,
  end: End,
  run: (ledger: LedgerClient, choices: C, ...args: Args) => Promise<void>,
): void {
  const act = async (choices: C): Promise<void> => {
    const name = command.parent?.parent ? `account ${command.name()}` : command.name();
    const { addresses, cluster } = await namedIn(choices, name);
    const client = connect({ servers: addresses, cluster, timeoutMs: choices.timeout });
    try {
      await run(client.ledger, choices, ...(command.processedArgs as Args));
    } finally {
      client.close();
    }
  };
  command
    .option('--connect <host:port,…>', 'addresses of one or more servers; the others are discovered')
    .addOption(new Option('--config <file>', 'cluster.yaml').conflicts('connect'))
    .addOption(
      new Option('--timeout <seconds>', 'how long to wait for a response')
        .argParser(milliseconds({ least: 0.001 }))
        .default(10_000, '10'),
    )
    .option('--json', 'print the result or the error as one JSON object', false)
    .addHelpText('after', exitCodeHelp)
    .action(() => request(() => act(command.opts<C>()), { json: command.opts<C>().json, end }));
}

async function open(
  ledger: LedgerClient,
  { home, json }: Choices & { readonly home: string },
  ids: string[],
): Promise<void> {
  const accounts = ids.map((id) => ({ id, home }));
  const taken = (await ledger.openAccounts(accounts)).filter((result) => result instanceof SynodError);
  if (taken.length > 0) {
    const others = taken.length < ids.length ? '; the others are open' : '';
    throw new SynodError('exists', taken.map(({ message }) => message).join('; ') + others);
  }
  await writeFound({ accounts }, { json, render: () => ids.map((id) => `${id} is open, with home ${home}`) });
}

async function list(ledger: LedgerClient, { json }: Choices): Promise<void> {
  const accounts = (await collect(ledger.accounts())).map(({ account, home, committed }) => ({
    account,
    home,
    committed,
  }));
  await writeFound({ accounts }, { json, render: () => renderAccounts(accounts) });
}

async function balance(
  ledger: LedgerClient,
  choices: ReadChoices & { readonly committed?: true },
  account: string,
): Promise<void> {
  const { json, requireMajority } = choices;
  if (choices.committed) {
    const committed = await ledger.committedBalance(account);
    return writeFound({ account, committed }, { json, render: () => renderCommitted(account, committed) });
  }
  const found = await ledger.balance(account, { requireMajority }).catch(pointToCommitted);
  await writeFound(found, { json, render: () => renderBalances([found]) });
}

function pointToCommitted(error: unknown): never {
  const isUnanswered = error instanceof SynodError && (error.code === 'unavailable' || error.code === 'deadline');
  if (!isUnanswered) throw error;
  const message = `${error.message}; if only the account's home is down, --committed asks the other servers`;
  throw new SynodError(error.code, message, { definite: error.definite, cause: error });
}

async function lookup(ledger: LedgerClient, choices: ReadChoices, account: string, id: string): Promise<void> {
  const { json, requireMajority } = choices;
  const found = await ledger.lookup(account, id, { requireMajority });
  const render = (): string[] => (found ? renderTransfer(found) : [`${account} has no transfer ${JSON.stringify(id)}`]);
  await writeFound({ transfer: found ?? null }, { json, render });
}

async function collect<T>(stream: AsyncIterable<T>): Promise<T[]> {
  const items: T[] = [];
  for await (const item of stream) items.push(item);
  return items;
}
