import { join, span, type Line } from '../../layout/line.js';
import { flow } from '../../layout/stack.js';
import type { CommandRow } from '../../commands.js';

/** The commands without a number that the menu lists too. Those for tokens have room only without a ledger. */
const moneyNames = ['Transfer', 'Withdraw'];
const tokenNames = ['Tokens', 'ReadToken', 'WriteToken'];

/** The main commands, in as few lines as possible. */
export function menuLines(commands: readonly CommandRow[], columns: number): Line[] {
  const hasLedger = commands.some(({ name }) => moneyNames.includes(name));
  const listedNames = hasLedger ? moneyNames : tokenNames;
  const listed = commands.filter(({ number, name }) => number !== undefined || listedNames.includes(name));
  return flow(listed.map(itemOf), columns);
}

function itemOf({ number, usage, unavailable }: CommandRow): Line {
  const label = number === undefined ? '' : span(`${number}. `, 'accent');
  return join(label, unavailable === undefined ? usage : span(`${usage} ⊘`, 'quiet'));
}
