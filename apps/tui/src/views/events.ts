import type { NodeId, ServerEvent } from '@synod/kernel';
import { line, type Size } from '../layout/line.js';
import type { PaneContent } from '../layout/pane.js';
import { count } from '../layout/text.js';
import type { Sequence } from '../model/sequence.js';
import { eventLine, isRoutineCall, levels, reportersIn } from './event-line.js';
import { matches, showFilter, type Motion, type PaneView, type ViewState } from './view.js';

/** What happened on all servers, merged by time, the newest last. */
export const eventsView: PaneView = {
  id: 'events',
  title: 'Events',
  short: 'Events',

  draw({ model }, state, size): PaneContent {
    const { events } = model.eventLog;
    const shown = backwards(events, state, lastSeen(events, state), size.rows).reverse();
    const about =
      `${state.server ?? 'all servers'}, ${state.level === 'debug' ? 'all levels' : `${state.level} and above`}` +
      showFilter(state);
    const note = state.cursor === undefined ? '► following' : `‖ paused, ${count(events.length, 'event')}; f follows`;
    const head = { title: 'Events', about, note };
    if (shown.length === 0)
      return { ...head, lines: [line(events.length === 0 ? '  No events yet.' : '  No matching events.', 'quiet')] };
    const rows = shown.map((index) => events.at(index)!);
    return { ...head, lines: rows.map((event) => eventLine(event, serversOf(event, events, state), size.columns)) };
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
    if (isShown(events.at(i)!, events, state)) found.push(i);
  }
  return found;
}

/** The servers in the row of a report. There are none if an earlier report's row includes it, or if it is filtered out. */
function serversOf(event: ServerEvent, events: Sequence<ServerEvent>, { server }: ViewState): readonly NodeId[] {
  if (server === undefined) return reportersIn(events).get(event) ?? [];
  return event.server === server ? [server] : [];
}

function isShown(event: ServerEvent, events: Sequence<ServerEvent>, state: ViewState): boolean {
  const servers = serversOf(event, events, state);
  const { level, kind, message } = event;
  if (state.level !== 'debug' && isRoutineCall(event)) return false;
  if (servers.length === 0) return false;
  if (levels.indexOf(level) < levels.indexOf(state.level)) return false;
  return matches(state.filter, ...servers, kind, message);
}

/** The cursor is a stable position, which survives the dropping of older events. */
function lastSeen(events: Sequence<ServerEvent>, { cursor }: ViewState): number {
  return cursor === undefined ? events.length - 1 : cursor - events.dropped;
}

/** The last visible event after a motion; undefined to follow the newest. */
function moved(
  events: Sequence<ServerEvent>,
  state: ViewState,
  motion: Motion,
  { rows: page }: Size,
): number | undefined {
  if (motion === 'last') return undefined;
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
    if (!isShown(events.at(i)!, events, state)) continue;
    if (rest-- === 0) return named(reached);
    reached = i;
  }
  return undefined;
}
