import { blank, join, line, span, type Line, type Size } from './line.js';
import { cut, fit, rule } from './width.js';

/** A titled region of the screen. */
export interface Pane {
  readonly title: string;
  /** The idea of the pane in a few words. It follows the title. */
  readonly about?: string;
  /** Which part of a list is visible, if it scrolls. */
  readonly position?: string;
  readonly lines: readonly Line[];
  /** A remark in the lower edge of the frame. */
  readonly remark?: string;
}

/** A full frame, or only a rule above the pane, which saves a row. */
export type Border = 'frame' | 'rule';

/** The room that each border takes. Both leave the same columns, so that a pane loses none when it gains its frame. */
export const borderSizes: Readonly<Record<Border, Size>> = {
  frame: { columns: 3, rows: 2 },
  rule: { columns: 3, rows: 1 },
};

/** The room for the lines of a pane of this size. */
export function insideOf({ columns, rows }: Size, border: Border): Size {
  return { columns: columns - borderSizes[border].columns, rows: Math.max(0, rows - borderSizes[border].rows) };
}

/** Draws a pane in exactly this size. */
export function drawPane({ title, about, position, lines, remark }: Pane, border: Border, size: Size): Line[] {
  const inside = insideOf(size, border);
  const body = Array.from({ length: inside.rows }, (_, i) => fit(lines[i] ?? blank, inside.columns));
  const addition = position || about;
  const label = join(edge('─ '), span(title, 'strong'), addition ? `: ${addition} ` : ' ');
  if (border === 'rule') return [rule(label, '', size.columns), ...body];

  const width = size.columns - 2;
  const lowerLabel = remark ? edge(`─ ${cut(remark, width - 3)} `) : blank;
  return [
    join(edge('╭'), rule(label, '', width), edge('╮')),
    ...body.map((row) => join(edge('│'), row, edge(' │'))),
    join(edge('╰'), rule(lowerLabel, '', width), edge('╯')),
  ];
}

function edge(text: string): Line {
  return line(text, 'quiet');
}
