import type { CommandRow } from '../../commands.js';
import { join, line, span, type Line, type Size } from '../../layout/line.js';
import { insideOf, paneOf } from '../../layout/pane.js';
import { menuGap, rowsOf, type Border, type MenuRegion } from '../../layout/region.js';
import { flow } from '../../layout/stack.js';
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

/** Columns of entries. The first is the longest. */
type Columns = readonly (readonly Line[])[];

function listedOf(commands: readonly CommandRow[]): CommandRow[] {
  const usable = commands.filter(({ unavailable }) => unavailable === undefined);
  const numbered = usable.filter(({ number }) => number !== undefined);
  const others = otherNames.flatMap((name) => usable.filter((command) => command.name === name));
  return [...numbered, ...others].slice(0, mostItems);
}

/** The rows that the names of the commands need. */
export function menuRowsFor(commands: readonly CommandRow[], columns: number): number {
  return rowsIn(namesOf(listedOf(commands), { columns, rows: 2 }));
}

/** In aligned columns, unless those take more rows than there are, and more than a plain list. */
function namesOf(listed: readonly CommandRow[], size: Size): Columns {
  const items = listed.map(({ number, name }) => itemOf(number, name));
  const aligned = inColumns(items, size);
  const unpadded = listed.map(({ number, name }) => (number === undefined ? line(` ${name}`) : itemOf(number, name)));
  const plain = flow(unpadded, size.columns, ' ');
  return rowsIn(aligned) <= Math.max(size.rows, plain.length) ? aligned : [plain];
}

/** The main commands that this cluster can carry out, in aligned columns, and with their arguments if those fit. */
export function menuOf(commands: readonly CommandRow[], border: Border, size: Size): MenuRegion {
  const inside = insideOf(size, border);
  const listed = listedOf(commands);
  const usages = listed.map(({ number, usage }) => itemOf(number, usage));
  const withArguments = inColumns(usages, inside);
  const [account] = listed.find(({ name }) => name === 'PrintBalance')?.choices(0) ?? [];
  const hint = account === undefined ? '' : `; BalanceMap account:${account} shows one client on every server`;
  const entries = rowsIn(withArguments) <= inside.rows ? withArguments : namesOf(listed, inside);
  const columns = entries.map((lines) => rowsOf(lines, Math.min(widest(lines), inside.columns), inside.rows));
  return { ...paneOf({ title: 'Menu', remark: `? lists all${hint}`, lines: [] }, border, size), kind: 'menu', columns };
}

function itemOf(number: number | undefined, text: string): Line {
  return join(' ', span(`${number ?? ' '}`, 'accent'), ` ${text}`);
}

/** Fills columns from top to bottom, in `size.rows` rows, or in as many more as the width requires. */
function inColumns(items: readonly Line[], size: Size): Columns {
  for (let rows = Math.max(1, size.rows); rows < items.length; rows++) {
    const count = Math.ceil(items.length / rows);
    const columns = Array.from({ length: count }, (_, i) => items.slice(i * rows, (i + 1) * rows));
    const width = columns.reduce((sum, lines) => sum + widest(lines), menuGap * (count - 1));
    if (width <= size.columns) return columns;
  }
  return [items];
}

function rowsIn([first = []]: Columns): number {
  return first.length;
}

function widest(lines: readonly Line[]): number {
  return Math.max(0, ...lines.map(lineWidth));
}
