import { blank, join, line, span, type Line, type Size } from './line.js';
import { rowsOf, stacked, type Border, type Outline, type PaneRegion } from './region.js';
import { cut, fit, lineWidth, widthOf } from './width.js';

/** The texts of a pane. `paneOf` and `viewPane` give them a border and a size. */
export interface PaneContent {
  readonly title: string;
  /** The idea of the pane in a few words. It follows the title. */
  readonly about?: string | Line;
  /** Which part of a list is visible, if it scrolls. It takes the place of `about`. */
  readonly position?: string;
  /** At the right of the upper edge. Only `viewPane` shows it. */
  readonly note?: string;
  /** In the lower edge of the frame. */
  readonly remark?: string;
  readonly lines: readonly Line[];
  /** A pane within this one, below its lines. */
  readonly detail?: PaneRegion | undefined;
}

/** The room that each border takes. Both leave the same columns, so that a pane loses none when it gains its frame. */
export const borderSizes: Readonly<Record<Border, Size>> = {
  frame: { columns: 3, rows: 2 },
  rule: { columns: 3, rows: 1 },
};

/** The room for the lines of a pane of this size. */
export function insideOf({ columns, rows }: Size, border: Border): Size {
  return { columns: columns - borderSizes[border].columns, rows: Math.max(0, rows - borderSizes[border].rows) };
}

/** The length of the upper and the lower edge, without the corners. */
export function edgeColumns({ border, size }: Pick<Outline, 'border' | 'size'>): number {
  return border === 'frame' ? size.columns - 2 : size.columns;
}

/** A pane of exactly this size. */
export function paneOf(content: PaneContent, border: Border, size: Size): PaneRegion {
  const { title, about, position, remark, lines, detail } = content;
  const inside = insideOf(size, border);
  const text = rowsOf(lines, inside.columns);
  const body = stacked(detail ? [text, detail] : [text], inside);
  const remarkText = remark && border === 'frame' ? ` ${cut(remark, size.columns - 5)} ` : '';
  const labels = { title: join(titleOf(title, position || about), ' '), note: blank, remark: quiet(remarkText) };
  return fitLabels({ kind: 'pane', size, border, inset: 1, ...labels, body });
}

/** The frame of a view that is one pane. Its `about` is cut to make room for its note. */
export function viewPane(content: PaneContent, size: Size): PaneRegion {
  const { title, about, note } = content;
  const { columns } = insideOf(size, 'frame');
  const noteLabel = quiet(note ? ` ${cut(note, columns - widthOf(title) - 10)} ` : '');
  const room = columns - 2 - (note ? lineWidth(noteLabel) + 1 : 0);
  const label = titleOf(title, about);
  const titleLabel = join(lineWidth(label) > room ? fit(label, room) : label, ' ');
  return { ...paneOf(content, 'frame', size), title: titleLabel, note: noteLabel };
}

interface RuledContent {
  readonly title: Line;
  readonly note?: string;
  readonly inset?: number;
  readonly lines: readonly Line[];
}

/** A pane below a rule, whose lines have its whole width. */
export function ruledPane(content: RuledContent, columns: number, rows = content.lines.length + 1): PaneRegion {
  const { title, note = '', inset = 0, lines } = content;
  const labels = { title, note: quiet(note), remark: blank };
  const body = rowsOf(lines, columns, rows - 1);
  return fitLabels({ kind: 'pane', size: { columns, rows }, border: 'rule', inset, ...labels, body });
}

/** ` Bank: consensus only when money is short` */
export function titleOf(title: string, about?: string | Line): Line {
  return join(quiet(' '), span(title, 'strong'), about ? join(': ', about) : blank);
}

/** Text in the style of a border. An empty text gives no span. */
export function quiet(text: string): Line {
  return text === '' ? blank : line(text, 'quiet');
}

/** If the labels would hide the whole upper edge, the title gets all of it. */
function fitLabels(pane: PaneRegion): PaneRegion {
  const { title, note, inset } = pane;
  const room = edgeColumns(pane) - inset;
  const needed = lineWidth(title) + (note.length > 0 ? lineWidth(note) + inset : 0);
  return needed < room ? pane : { ...pane, title: fit(title, room), note: blank };
}
