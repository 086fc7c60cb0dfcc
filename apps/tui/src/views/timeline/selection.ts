import { clamp } from '../../layout/window.js';
import { moveCursor, type Motion, type ViewState } from '../view.js';
import type { TimelineRow } from './timeline-rows.js';

/** The indexes of the rows that can be selected: all but headings. */
function stopsOf(rows: readonly TimelineRow[]): number[] {
  return rows.flatMap(({ kind }, index) => (kind === 'subject' ? [] : [index]));
}

/** The index of the selected row. The cursor is its time, which survives the dropping of older rows. */
export function selectedIndex(rows: readonly TimelineRow[], { cursor, tie = Infinity }: ViewState): number {
  if (cursor === undefined) return rows.length - 1;
  const stops = stopsOf(rows);
  const tied = stops.filter((index) => rows[index]!.timeUs === cursor);
  if (tied.length > 0) return tied[clamp(tie, 0, tied.length - 1)]!;
  return stops.findLast((index) => rows[index]!.timeUs < cursor) ?? stops[0] ?? -1;
}

/** The state in which a row stays selected while new ones arrive. */
export function select(rows: readonly TimelineRow[], state: ViewState, index: number): ViewState {
  const cursor = rows[index]?.timeUs;
  const tie = stopsOf(rows).filter((other) => other < index && rows[other]!.timeUs === cursor).length;
  return { ...state, cursor, tie };
}

/** The index of the row that a motion selects. */
export function movedIndex(rows: readonly TimelineRow[], state: ViewState, motion: Motion): number {
  const stops = stopsOf(rows);
  const from = stops.indexOf(selectedIndex(rows, state));
  return stops[moveCursor(from, stops.length, motion)] ?? -1;
}
