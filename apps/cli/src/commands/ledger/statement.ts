// `synod account statement`
import type { LedgerClient, Movement, StatementOptions, StatementSummary } from '@synod/client';
import { escapeLine } from '@synod/kernel';
import { untilInterrupted } from '../../signals.js';
import { csvHeader, csvRow, renderMovement, renderStatement, type ShownMovement } from './account-answers.js';
import { Zone, type IsoDate } from './iso-date.js';
import { writeErr, writeFound, writeOut } from '../write-out.js';

interface StatementChoices {
  readonly since?: IsoDate;
  readonly until?: IsoDate;
  readonly zone?: Zone;
  readonly after?: number;
  readonly last?: number;
  readonly limit?: number;
  readonly requireMajority?: true;
  readonly follow?: true;
  readonly csv?: true;
  readonly json: boolean;
}

interface Warning {
  readonly code: string;
  readonly message: string;
}

/** Characters of CSV per write. */
const csvChunk = 1 << 16;

const emptyPeriod: Warning = {
  code: 'SYNOD_STATEMENT_EMPTY_PERIOD',
  message: 'the period is empty, because it ends before --until: for one day, month or year, give the next as --until',
};
const cutShort: Warning = {
  code: 'SYNOD_STATEMENT_CUT_SHORT',
  message: '--limit has cut the statement short, so its closing balance is not that of the period',
};

export async function statement(ledger: LedgerClient, choices: StatementChoices, account: string): Promise<void> {
  const { after, last, limit, requireMajority, csv, json } = choices;
  const { zone = new Zone('UTC') } = choices;
  const since = choices.since && zone.timeOf(choices.since);
  const until = choices.until && zone.timeOf(choices.until);
  const selection = { since, until, after, last, limit, requireMajority };
  if (choices.follow) return untilInterrupted((signal) => follow(ledger, choices, account, { ...selection, signal }));
  const warnings: Warning[] = [];
  const warn = (warning: Warning): void => {
    warnings.push(warning);
    printWarning(warning);
  };
  let openingBalance: bigint | undefined;
  let summary!: StatementSummary;
  const stream = ledger.statement(account, {
    ...selection,
    onWarning: warn,
    onOpeningBalance(balance) {
      openingBalance = balance;
    },
    onSummary(given) {
      summary = given;
      if (since !== undefined && since === until) warn(emptyPeriod);
      if (until !== undefined && given.isCutShort) warn(cutShort);
    },
  });
  if (csv) return writeCsv(stream, zone);
  const movements: ShownMovement[] = [];
  for await (const movement of stream) movements.push(inZone(movement, choices.zone));
  const closingBalance = movements.at(-1)?.balance ?? openingBalance;
  const { final, uncommitted } = summary;
  const found = { account, openingBalance, closingBalance, movements, warnings, final, uncommitted };
  return writeFound(found, { json, render: renderStatement });
}

/** Prints each movement as one line, as soon as it arrives. */
async function follow(
  ledger: LedgerClient,
  { csv, json, zone }: StatementChoices,
  account: string,
  options: StatementOptions,
): Promise<void> {
  const announce = (): void => {
    writeErr(`following ${escapeLine(account)} until Ctrl-C; a payment appears once a block holds it\n`);
  };
  const stream = ledger.statement(account, {
    ...options,
    follow: true,
    onWarning: printWarning,
    onOpeningBalance: csv || json ? undefined : announce,
  });
  if (csv) return writeCsv(stream, zone ?? new Zone('UTC'), 1);
  for await (const movement of stream) await writeFound(inZone(movement, zone), { json, render: renderMovement });
}

function inZone(movement: Movement, zone: Zone | undefined): ShownMovement {
  const { time } = movement;
  return zone && time !== undefined ? { ...movement, localTime: zone.showWithOffset(time) } : movement;
}

function printWarning({ message }: Warning): void {
  writeErr(`warning: ${escapeLine(message)}\n`);
}

/** As bytes, because text output would escape the carriage returns that end the rows. */
async function writeCsv(movements: AsyncIterable<Movement>, zone: Zone, leastPerWrite = csvChunk): Promise<void> {
  let text = csvHeader;
  for await (const movement of movements) {
    text += csvRow(movement, zone);
    if (text.length < leastPerWrite) continue;
    await writeOut(Buffer.from(text));
    text = '';
  }
  await writeOut(Buffer.from(text));
}
