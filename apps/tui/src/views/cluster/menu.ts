import type { CommandRow } from '../../commands.js';
import { join, span, type Line } from '../../layout/line.js';
import type { Pane } from '../../layout/pane.js';
import { beside } from '../../layout/stack.js';
import { lineWidth } from '../../layout/width.js';

/** The commands without a number that the menu lists too, the most important first. */
const otherNames = [
  'Transfer',
  'WriteToken',
  'ReadToken',
  'Withdraw',
  'RestartServer',
  'Tokens',
  'Silence',
  'Unsilence',
];
const mostItems = 10;
/** With their arguments, the commands may take this many rows. Otherwise only their names are listed. */
const rowsWithArguments = 3;

/** The main commands that this cluster can carry out, in aligned columns. */
export function menuPane(commands: readonly CommandRow[], columns: number): Pane {
  const usable = commands.filter(({ unavailable }) => unavailable === undefined);
  const numbered = usable.filter(({ number }) => number !== undefined);
  const others = otherNames.flatMap((name) => usable.filter((command) => command.name === name));
  const listed = [...numbered, ...others].slice(0, mostItems);
  const usages = listed.map(({ number, usage }) => itemOf(number, usage));
  const names = listed.map(({ number, name }) => itemOf(number, name));
  const withArguments = inColumns(usages, columns);
  const [account] = usable.find(({ name }) => name === 'PrintBalance')?.choices(0) ?? [];
  const hint = account === undefined ? '' : `; BalanceMap account:${account} shows one client on every server`;
  return {
    title: 'Menu',
    lines: withArguments.length <= rowsWithArguments ? withArguments : inColumns(names, columns),
    remark: `? lists all${hint}`,
  };
}

function itemOf(number: number | undefined, text: string): Line {
  return join(' ', span(`${number ?? ' '}`, 'accent'), ` ${text}`);
}

/** Fills columns from top to bottom, in as few rows as the width allows. */
function inColumns(items: readonly Line[], width: number): Line[] {
  for (let rows = 1; rows < items.length; rows++) {
    let lines = items.slice(0, rows);
    for (let next = rows; next < items.length; next += rows) {
      lines = beside(lines, items.slice(next, next + rows), Math.max(...lines.map(lineWidth)) + 1);
    }
    if (lines.every((row) => lineWidth(row) <= width)) return lines;
  }
  return [...items];
}
