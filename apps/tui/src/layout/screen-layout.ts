import { blank, line, type Line, type Size } from './line.js';
import type { PaneRegion, Region, RowsRegion } from './region.js';
import { fit, lineWidth } from './width.js';

/** The parts of a screen, from top to bottom. The screens of the store and the replica have only some of them. */
export interface ScreenLayout {
  readonly size: Size;
  readonly header?: Bar | undefined;
  readonly tabs?: readonly Line[];
  readonly view: Region;
  /** The result of a command, or the completions while one is typed. */
  readonly result?: PaneRegion | undefined;
  readonly next?: NextLineLayout | undefined;
  readonly commandLine?: CommandLineLayout;
  readonly footer?: Bar;
}

/** One row with a text at each end. */
export interface Bar {
  readonly left: Line;
  readonly right: Line;
}

/** The Next line, which stands at the bottom of its rows. */
export interface NextLineLayout {
  readonly rows: number;
  readonly why: RowsRegion;
  /** The suggested step, which is drawn to the right of `nextLabel`. */
  readonly action: RowsRegion;
}

export const nextLabel: Line = line(' Next  ', 'strong');

export interface CommandLineLayout {
  readonly line: Line;
  /** An error that is too long for the footer. It covers the rows above the line, and moves nothing. */
  readonly error: RowsRegion;
}

/** A bar of this width. `left` is cut to fit. */
export function barOf(left: Line, right: Line, columns: number): Bar {
  const room = columns - lineWidth(right);
  if (room <= 0) return { left: blank, right: fit(right, columns) };
  return { left: lineWidth(left) > room ? fit(left, room) : left, right };
}
