// `synod account statement`
import type { LedgerClient, Movement, StatementSummary } from '@synod/client';
import { escapeLine } from '@synod/kernel';
import { csvHeader, csvRow, renderStatement } from './answers/account-answers.js';
import { Zone, type IsoDate } from './iso-date.js';
import { writeErr, writeFound, writeOut } from './write-out.js';

interface StatementChoices {
  readonly since?: IsoDate;
  readonly until?: IsoDate;
  readonly zone?: Zone;
  readonly after?: number;
  readonly last?: number;
  readonly limit?: number;
  readonly requireMajority?: true;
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
  const warnings: Warning[] = [];
  const warn = (warning: Warning): void => {
    warnings.push(warning);
    writeErr(`warning: ${escapeLine(warning.message)}\n`);
  };
  let openingBalance: bigint | undefined;
  let summary!: StatementSummary;
  const stream = ledger.statement(account, {
    since,
    until,
    after,
    last,
    limit,
    requireMajority,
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
  const movements: (Movement & { readonly localTime?: string })[] = [];
  for await (const movement of stream) {
    const { time } = movement;
    movements.push(
      choices.zone && time !== undefined ? { ...movement, localTime: zone.showWithOffset(time) } : movement,
    );
  }
  const closingBalance = movements.at(-1)?.balance ?? openingBalance;
  const { final, uncommitted } = summary;
  const found = { account, openingBalance, closingBalance, movements, warnings, final, uncommitted };
  return writeFound(found, { json, render: renderStatement });
}

/** As bytes, because text output would escape the carriage returns that end the rows. */
async function writeCsv(movements: AsyncIterable<Movement>, zone: Zone): Promise<void> {
  let text = csvHeader;
  for await (const movement of movements) {
    text += csvRow(movement, zone);
    if (text.length < csvChunk) continue;
    await writeOut(Buffer.from(text));
    text = '';
  }
  await writeOut(Buffer.from(text));
}
