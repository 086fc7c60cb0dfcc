import type { NodeId, TracedMessage } from '@synod/kernel';
import { inverse, join, line, span, type Line, type Size } from '../../layout/line.js';
import type { PaneContent } from '../../layout/pane.js';
import { clock } from '../../layout/text.js';
import { cut, fit, padEnd, widthOf } from '../../layout/width.js';
import { clamp, showWindow, windowUpTo } from '../../layout/window.js';
import { outcomeOf, pairMessages, topicOf, type Arrow, type ArrowOutcome } from '../../model/arrows.js';
import { latest } from '../../model/latest.js';
import type { Model } from '../../model/model.js';
import type { Sequence } from '../../model/sequence.js';
import type { ServerState } from '../../model/server-model.js';
import type { StateChange } from '../../model/trace.js';
import { shortState, stateSigns } from '../server-sign.js';
import { matches, moveCursor, pointer, showFilter, type PaneView, type ViewState } from '../view.js';
import { arrowEnds, LaneRow, laneTitles, lanesFor, type Lanes } from './lanes.js';
import { legendOf, messageType } from './message-types.js';
import { rowDetail } from './row-detail.js';
import { movedIndex, select, selectedIndex } from './selection.js';
import { arrowsIn, timelineRows, zooms, type TimelineRow, type Zoom } from './timeline-rows.js';

/** The messages of the last rounds as a space-time diagram: a lane for each server, time going down. */
export const timelineView: PaneView = {
  id: 'timeline',
  title: 'Timeline',
  short: 'Timeline',

  draw({ model }, state, size): PaneContent {
    if (state.isOpen) return drawOpened(model, state, size);
    const rows = rowsOf(model, state);
    const height = size.rows - 2;
    const selected = selectedIndex(rows, state);
    const window = windowUpTo(selected, rows.length, height);
    const zoom = zoomOf(state);
    const about = `${zoom}${state.background ? ', with background' : ''}${showFilter(state)}; + - zoom, x exports`;
    const missed = model.trace.missed > 0 ? `! ${model.trace.missed} messages missing   ` : '';
    const note = `${missed}${state.cursor === undefined ? '► following' : '‖ paused; f follows'}`;
    const head = { title: 'Timeline', about, note };
    if (rows.length === 0)
      return { ...head, lines: [line('  No messages yet. They appear when a round or an operation runs.', 'quiet')] };
    const lanes = lanesFor(
      model.servers.map(({ id }) => id),
      size.columns - timeColumns - labelColumns,
    );
    const drawn = rows.slice(window.from, window.to);
    const subject = subjectAt(rows, window.from);
    const lines = drawRows(drawn, subject?.timeUs ?? rows[0]!.timeUs, lanes, model);
    const body = [
      join(fit(line(subject?.subject ?? '', 'strong'), timeColumns + labelColumns), laneTitles(lanes)),
      ...lines.map((one, i) => (window.from + i === selected ? asSelected(one) : one)),
      line(` ${legend(drawn, model.nowMs * 1000)}`, 'quiet'),
    ];
    return { ...head, lines: body };
  },

  move(model, state, motion, size) {
    if (state.isOpen) {
      const positions = detailOf(model, state, size).length - size.rows + 1;
      return { ...state, left: moveCursor(state.left, positions, motion) };
    }
    const rows = rowsOf(model, state);
    const index = movedIndex(rows, state, motion);
    return index >= rows.length - 1 ? { ...state, cursor: undefined } : select(rows, state, index);
  },

  open(model, state) {
    const rows = rowsOf(model, state);
    if (rows.length === 0) return undefined;
    return { ...select(rows, state, selectedIndex(rows, state)), isOpen: true, left: 0 };
  },

  sideways(model, state, by) {
    const rows = rowsOf(model, state);
    return { ...select(rows, state, movedIndex(rows, state, by)), left: 0 };
  },

  want: () => undefined,
};

const timeColumns = 13;
const labelColumns = 12;

function zoomOf({ zoom }: ViewState): Zoom {
  return zooms[clamp(zoom, 0, zooms.length - 1)]!;
}

/** The selected row, opened. `left` is how far it is scrolled. */
function drawOpened(model: Model, state: ViewState, size: Size): PaneContent {
  const lines = detailOf(model, state, size);
  const page = size.rows;
  const window = windowUpTo(state.left + page - 1, lines.length, page);
  const head = { title: 'Messages', about: '← → other rows; Esc goes back', note: showWindow(window, lines.length) };
  return { ...head, lines: lines.slice(window.from, window.to) };
}

function detailOf(model: Model, state: ViewState, { columns }: Size): Line[] {
  const rows = rowsOf(model, state);
  const row = rows[selectedIndex(rows, state)];
  return row ? rowDetail(row, model.nowMs * 1000, columns) : [];
}

/** Marks the selected row before its time, or behind it if it fills its column. */
function asSelected([first, ...rest]: Line): Line {
  if (!first) return [];
  const { text } = first;
  const marked = text.startsWith(' ') ? pointer(true) + text.slice(1) : text.slice(0, -1) + pointer(true);
  return inverse([span(marked), ...rest]);
}

export const arrowsOf = latest((...messages: readonly Sequence<TracedMessage>[]): readonly Arrow[] => {
  return pairMessages(messages.flatMap((some) => [...some]));
});

function rowsOf({ trace }: Model, state: ViewState): readonly TimelineRow[] {
  const { messages, background, changes } = trace;
  const arrows = state.background ? arrowsOf(messages, background) : arrowsOf(messages);
  return chosenRows(arrows, changes, zoomOf(state), state.filter);
}

const chosenRows = latest((arrows: readonly Arrow[], changes: Sequence<StateChange>, zoom: Zoom, filter: string) => {
  const isShown = (arrow: Arrow) => matches(filter, arrow.from, arrow.to, arrow.type, topicOf(arrow));
  return timelineRows(arrows, changes, { zoom, isShown });
});

/** The heading above a row, which may be off screen. Rows show their time relative to it. */
function subjectAt(rows: readonly TimelineRow[], index: number): Extract<TimelineRow, { kind: 'subject' }> | undefined {
  for (let i = index; i >= 0; i--) {
    const row = rows[i];
    if (row?.kind === 'subject') return row;
  }
  return undefined;
}

function drawRows(rows: readonly TimelineRow[], begin: number, lanes: Lanes, model: Model): Line[] {
  const states = new StatesAt(model);
  const nowUs = model.nowMs * 1000;
  let since = begin;
  return rows.map((row) => {
    if (row.kind === 'subject') since = row.timeUs;
    const lane = new LaneRow(lanes, (server) => states.at(server, row.timeUs));
    switch (row.kind) {
      case 'subject':
        return join(at(row.timeUs), span(`── ${row.subject} ──`, 'strong'));
      case 'messages':
        for (const arrow of row.arrows) lane.arrow(arrow, nowUs);
        return join(time(row.timeUs - since), label(row.type, messageType(row.type).style), lane.line);
      case 'step':
        lane.step(row.arrow, row.step);
        return join(time(row.timeUs - since), label(row.arrow.type, messageType(row.arrow.type).style), lane.line);
      case 'state': {
        const { sign, style } = stateSigns[row.state];
        lane.mark(row.server, sign, style);
        const name = `${row.server} ${shortState(row.state)}`;
        // A name that is too long for its column takes the place of the lanes.
        if (widthOf(name) >= labelColumns)
          return join(at(row.timeUs), span(`${sign} ${row.server} ${row.state}`, style));
        return join(at(row.timeUs), label(name, style), lane.line);
      }
    }
  });
}

function at(timeUs: number): Line {
  return [span(padEnd(clock(timeUs / 1000), timeColumns), 'quiet')];
}

function time(us: number): Line {
  return [span(`+${(us / 1000).toFixed(1)} ms `.padStart(timeColumns), 'quiet')];
}

function label(text: string, style: Line[number]['style']): Line {
  return [span(padEnd(cut(text, labelColumns), labelColumns), style)];
}

/** Looks up a server's state at a past time. */
class StatesAt {
  readonly #changes = new Map<NodeId, StateChange[]>();

  constructor({ trace }: Model) {
    for (const change of trace.changes) {
      const own = this.#changes.get(change.server);
      if (own) own.push(change);
      else this.#changes.set(change.server, [change]);
    }
  }

  /** Undefined: nothing is known of that time. */
  at(server: NodeId, timeUs: number): ServerState | undefined {
    return this.#changes.get(server)?.findLast((change) => change.timeUs <= timeUs)?.state;
  }
}

/** Covers only the rows on the screen, to save room. */
function legend(rows: readonly TimelineRow[], nowUs: number): string {
  const arrows = rows.flatMap(arrowsIn);
  const fates = new Set(arrows.map((arrow) => outcomeOf(arrow, nowUs)));
  const ends = Object.entries(arrowEnds).flatMap(([fate, sign]) =>
    fates.has(fate as ArrowOutcome) ? `${sign} ${fate === 'under way' ? 'in flight' : fate}` : [],
  );
  return [legendOf(new Set(arrows.map(({ type }) => type))), ...ends].join('  ');
}
