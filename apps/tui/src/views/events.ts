import type { ServerEvent } from '@synod/kernel';
import { line, type Line, type Size } from '../layout/line.js';
import { count } from '../layout/text.js';
import type { Sequence } from '../model/sequence.js';
import { eventLine, isRoutineCall, levels } from './event-line.js';
import { heading, matches, showFilter, type Motion, type View, type ViewState } from './view.js';

/** What happened on all servers, merged by time, the newest last. */
export const eventsView: View = {
  id: 'events',
  title: 'Events',
  short: 'Events',

  draw({ model }, state, size): Line[] {
    const { events } = model.eventLog;
    const shown = backwards(events, state, lastSeen(events, state), size.rows - 1).reverse();
    const about =
      `${state.server ?? 'all servers'}, ${state.level === 'debug' ? 'all levels' : `${state.level} and above`}` +
      showFilter(state);
    const note = state.cursor === undefined ? '► following' : `‖ paused, ${count(events.length, 'event')}; f follows`;
    const head = heading('Events', about, note, size);
    if (shown.length === 0)
      return [head, line(events.length === 0 ? '  No events yet.' : '  No matching events.', 'quiet')];
    return [head, ...shown.map((index) => eventLine(events.at(index)!, size.columns))];
  },

  move(model, state, motion, size) {
    return { ...state, cursor: moved(model.eventLog.events, state, motion, size) };
  },

  want: () => undefined,
};

/** The indices of up to `most` matching events, searching backwards from `last`. */
function backwards(events: Sequence<ServerEvent>, state: ViewState, last: number, most: number): number[] {
  const found: number[] = [];
  for (let i = Math.min(last, events.length - 1); i >= 0 && found.length < most; i--) {
    if (isShown(events.at(i)!, state)) found.push(i);
  }
  return found;
}

function isShown(event: ServerEvent, state: ViewState): boolean {
  const { server, level, kind, message } = event;
  if (state.level !== 'debug' && isRoutineCall(event)) return false;
  if (state.server !== undefined && server !== state.server) return false;
  if (levels.indexOf(level) < levels.indexOf(state.level)) return false;
  return matches(state.filter, server, kind, message);
}

/** The cursor is a stable position, which survives the dropping of older events. */
function lastSeen(events: Sequence<ServerEvent>, { cursor }: ViewState): number {
  return cursor === undefined ? events.length - 1 : cursor - events.dropped;
}

/** The last visible event after a motion; undefined to follow the newest. */
function moved(events: Sequence<ServerEvent>, state: ViewState, motion: Motion, { rows }: Size): number | undefined {
  if (motion === 'last') return undefined;
  const page = rows - 1;
  const last = lastSeen(events, state);
  const named = (index: number | undefined) => (index === undefined ? state.cursor : index + events.dropped);
  if (motion === 'first') return named(backwards(events, state, events.length - 1, events.length).at(-page));
  if (motion < 0) {
    // Scroll up only as far as the screen stays full.
    const before = backwards(events, state, last, page - motion);
    return named(before[Math.max(0, Math.min(-motion, before.length - page))]);
  }
  // Look one event further, because reaching the newest one resumes following.
  let rest = motion;
  let reached: number | undefined;
  for (let i = last + 1; i < events.length; i++) {
    if (!isShown(events.at(i)!, state)) continue;
    if (rest-- === 0) return named(reached);
    reached = i;
  }
  return undefined;
}
