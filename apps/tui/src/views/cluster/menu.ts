import type { CommandRow } from '../../commands.js';
import { join, line, span, type Line, type Size } from '../../layout/line.js';
import type { Pane } from '../../layout/pane.js';
import { beside, flow } from '../../layout/stack.js';
import { lineWidth } from '../../layout/width.js';

/** The commands without a number that the menu lists too, the most important first. */
const otherNames = [
  'Transfer',
  'WriteToken',
  'ReadToken',
  'CreateToken',
  'Withdraw',
  'RestartServer',
  'Tokens',
  'Silence',
  'Unsilence',
];
const mostItems = 11;
/** The rows that the menu gets if there is room, so that it can show the commands' arguments too. */
export const rowsWithArguments = 3;

function listedOf(commands: readonly CommandRow[]): CommandRow[] {
  const usable = commands.filter(({ unavailable }) => unavailable === undefined);
  const numbered = usable.filter(({ number }) => number !== undefined);
  const others = otherNames.flatMap((name) => usable.filter((command) => command.name === name));
  return [...numbered, ...others].slice(0, mostItems);
}

/** The rows that the names of the commands need. */
export function menuRowsFor(commands: readonly CommandRow[], columns: number): number {
  return namesOf(listedOf(commands), { columns, rows: 2 }).length;
}

/** In aligned columns, unless those take more rows than there are, and more than a plain list. */
function namesOf(listed: readonly CommandRow[], size: Size): Line[] {
  const items = listed.map(({ number, name }) => itemOf(number, name));
  const aligned = inColumns(items, size);
  const unpadded = listed.map(({ number, name }) => (number === undefined ? line(` ${name}`) : itemOf(number, name)));
  const plain = flow(unpadded, size.columns, ' ');
  return aligned.length <= Math.max(size.rows, plain.length) ? aligned : plain;
}

/** The main commands that this cluster can carry out, in aligned columns, and with their arguments if those fit. */
export function menuPane(commands: readonly CommandRow[], size: Size): Pane {
  const listed = listedOf(commands);
  const usages = listed.map(({ number, usage }) => itemOf(number, usage));
  const withArguments = inColumns(usages, size);
  const [account] = listed.find(({ name }) => name === 'PrintBalance')?.choices(0) ?? [];
  const hint = account === undefined ? '' : `; BalanceMap account:${account} shows one client on every server`;
  return {
    title: 'Menu',
    lines: withArguments.length <= size.rows ? withArguments : namesOf(listed, size),
    remark: `? lists all${hint}`,
  };
}

function itemOf(number: number | undefined, text: string): Line {
  return join(' ', span(`${number ?? ' '}`, 'accent'), ` ${text}`);
}

/** Fills columns from top to bottom, in `size.rows` rows, or in as many more as the width requires. */
function inColumns(items: readonly Line[], size: Size): Line[] {
  for (let rows = Math.max(1, size.rows); rows < items.length; rows++) {
    let lines = items.slice(0, rows);
    for (let next = rows; next < items.length; next += rows) {
      lines = beside(lines, items.slice(next, next + rows), Math.max(...lines.map(lineWidth)) + 1);
    }
    if (lines.every((row) => lineWidth(row) <= size.columns)) return lines;
  }
  return [...items];
}
