import { join, span, type Line } from '../../layout/line.js';
import { flow } from '../../layout/stack.js';
import type { CommandRow } from '../../commands.js';

/** The commands without a number that the menu lists too. */
const listedNames = new Set(['Transfer', 'Withdraw']);

/** The numbered commands and those that move money, in as few lines as possible. */
export function menuLines(commands: readonly CommandRow[], columns: number): Line[] {
  const listed = commands.filter(({ number, name }) => number !== undefined || listedNames.has(name));
  return flow(listed.map(itemOf), columns);
}

function itemOf({ number, usage, unavailable }: CommandRow): Line {
  const label = number === undefined ? '' : span(`${number}. `, 'accent');
  return join(label, unavailable === undefined ? usage : span(`${usage} ⊘`, 'quiet'));
}
