// A region describes a rectangle of the screen: its size, and what is visible in it. Views return regions, and draw
// nothing. The components lay them out with Ink, and `flatten.ts` turns them into the lines of `screen()`.
import type { Line, Size } from './line.js';
import { fit } from './width.js';

export type Region = RowsRegion | GroupRegion | PaneRegion | MenuRegion;

/** Text without a border. Its lines are as wide as the region, and the rows below them are empty. */
export interface RowsRegion {
  readonly kind: 'rows';
  readonly size: Size;
  readonly lines: readonly Line[];
}

/** Regions that are stacked in a column, or stand side by side in a row. */
export interface GroupRegion {
  readonly kind: 'group';
  readonly size: Size;
  readonly direction: 'column' | 'row';
  readonly parts: readonly Region[];
}

/** A full frame, or only a rule above the pane, which saves a row. */
export type Border = 'frame' | 'rule';

/** A border, and the labels that lie over it. */
export interface Outline {
  readonly size: Size;
  readonly border: Border;
  /** At the left of the upper edge. */
  readonly title: Line;
  /** At the right of the upper edge. */
  readonly note: Line;
  /** At the left of a frame's lower edge. */
  readonly remark: Line;
  /** The columns between each end of an edge and its labels. */
  readonly inset: number;
}

export interface PaneRegion extends Outline {
  readonly kind: 'pane';
  readonly body: Region;
}

/** A pane whose entries stand in columns, with `menuGap` between them. */
export interface MenuRegion extends Outline {
  readonly kind: 'menu';
  readonly columns: readonly RowsRegion[];
}

export const menuGap = 1;

/** Text in this many columns and rows. What does not fit is cut. */
export function rowsOf(lines: readonly Line[], columns: number, rows = lines.length): RowsRegion {
  const size = { columns, rows: Math.max(0, rows) };
  return { kind: 'rows', size, lines: lines.slice(0, size.rows).map((line) => fit(line, columns)) };
}

/** Regions one below the other. Text and panes that reach beyond `size` lose their last rows. */
export function stacked(regions: readonly Region[], size: Size): GroupRegion {
  const parts: Region[] = [];
  let room = size.rows;
  for (const region of regions) {
    const rows = Math.min(room, region.size.rows);
    if (rows <= 0) continue;
    parts.push(shortened(region, rows));
    room -= rows;
  }
  return { kind: 'group', direction: 'column', size, parts };
}

export function sideBySide(parts: readonly Region[]): GroupRegion {
  const columns = parts.reduce((sum, { size }) => sum + size.columns, 0);
  const rows = Math.max(0, ...parts.map(({ size }) => size.rows));
  return { kind: 'group', direction: 'row', size: { columns, rows }, parts };
}

/** The rows that regions take if they are stacked. */
export function heightOf(regions: readonly Region[]): number {
  return regions.reduce((sum, { size }) => sum + size.rows, 0);
}

function shortened(region: Region, rows: number): Region {
  const lost = region.size.rows - rows;
  if (lost === 0) return region;
  const size = { ...region.size, rows };
  if (region.kind === 'rows') return rowsOf(region.lines, size.columns, rows);
  if (region.kind !== 'pane') return region;
  const { body } = region;
  return { ...region, size, body: stacked([body], { ...body.size, rows: Math.max(0, body.size.rows - lost) }) };
}
