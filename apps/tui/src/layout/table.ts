import { blank, line, textOf, type Line, type Size } from './line.js';
import { fit, lineWidth } from './width.js';
import { wrap } from './wrap.js';

/** One column of a table. */
export interface Column {
  readonly title: string | Line;
  /** Default: left. */
  readonly align?: 'left' | 'right';
  /**
   * If there is too little room, columns with the highest number are dropped first. 0, the default, is never dropped.
   */
  readonly priority?: number;
  /** The minimum width, which keeps the column from jumping as its content changes. */
  readonly min?: number;
  /** The maximum width. */
  readonly max?: number;
  /** It takes the room that is left. */
  readonly grows?: boolean;
}

const gap = 2;

/** A header and rows, all exactly `width` wide. Column widths depend only on the rows given. */
export function table(columns: readonly Column[], rows: readonly (readonly Line[])[], width: number): Line[] {
  const { header, blocks } = wrappingTable(columns, rows, { columns: width, rows: 0 });
  return [header, ...blocks.flat()];
}

/**
 * A table in which each row is a block of lines. A cell that is too long for the growing column continues on further
 * lines, as long as the table fits into `size.rows`. After that such cells are cut.
 */
export function wrappingTable(
  columns: readonly Column[],
  rows: readonly (readonly Line[])[],
  size: Size,
): { readonly header: Line; readonly blocks: readonly Line[][] } {
  const width = size.columns;
  const titles = columns.map(({ title }) => (typeof title === 'string' ? line(title, 'quiet') : title));
  const wanted = columns.map(({ min = 0, max = Infinity }, i) => {
    const widest = rows.reduce(
      (most, row) => Math.max(most, lineWidth(row[i] ?? [])),
      Math.max(lineWidth(titles[i]!), min),
    );
    return Math.min(widest, max);
  });
  const shown = chooseColumns(columns, wanted, width);
  const used = shown.reduce((sum, i) => sum + wanted[i]!, gap * (shown.length - 1));
  const growing = shown.find((i) => columns[i]!.grows);
  const widths = wanted.map((own, i) => (i === growing ? Math.max(own + width - used, leastOf(columns[i]!)) : own));
  const draw = (cells: readonly Line[]) => {
    const drawn = shown.map((i) => fit(cells[i] ?? [], widths[i]!, columns[i]!.align));
    return fit(
      drawn.flatMap((cell, n) => (n === 0 ? cell : [{ text: ' '.repeat(gap) }, ...cell])),
      width,
    );
  };
  let spareRows = size.rows - 1 - rows.length;
  const blocks = rows.map((cells) => {
    if (growing === undefined || spareRows <= 0) return [draw(cells)];
    const [first = '', ...rest] = wrap(textOf(cells[growing] ?? blank), widths[growing]!);
    if (rest.length === 0 || rest.length > spareRows) return [draw(cells)];
    spareRows -= rest.length;
    const blanks = cells.map(() => blank);
    return [draw(cells.with(growing, line(first))), ...rest.map((text) => draw(blanks.with(growing, line(text))))];
  });
  return { header: draw(titles), blocks };
}

/** The indexes of the columns that fit. A growing column may also shrink. */
function chooseColumns(columns: readonly Column[], wanted: readonly number[], width: number): number[] {
  let shown = columns.map((_, i) => i);
  const least = (i: number) => (columns[i]!.grows ? Math.min(wanted[i]!, leastOf(columns[i]!)) : wanted[i]!);
  const needed = () => shown.reduce((sum, i) => sum + least(i), gap * (shown.length - 1));
  while (needed() > width) {
    const worst = Math.max(...shown.map((i) => columns[i]!.priority ?? 0));
    if (worst === 0) break;
    const last = shown.findLast((i) => columns[i]!.priority === worst);
    shown = shown.filter((i) => i !== last);
  }
  return shown;
}

function leastOf({ min = 4 }: Column): number {
  return min;
}
