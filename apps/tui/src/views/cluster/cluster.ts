// The first view has a pane for the bank, one for the tokens, and the menu.
import { commandNamed } from '../../input/completion.js';
import { join, type Line, type Size } from '../../layout/line.js';
import { borderSizes, drawPane, insideOf, type Pane } from '../../layout/pane.js';
import { beside } from '../../layout/stack.js';
import type { Model } from '../../model/model.js';
import { eventLine, isRoutineCall, reportersIn } from '../event-line.js';
import { moveCursor, type Scene, type View } from '../view.js';
import { arrange, leastActivityRows } from './arrangement.js';
import { bankPane } from './bank-pane.js';
import { roundVotes } from './last-round.js';
import { menuPane } from './menu.js';
import { selectionOf } from './selection.js';
import { planHead, setHead, transferLines } from './set-lines.js';
import { tokenPane, visibleKeys } from './token-pane.js';

/** The set gets this many rows before the events get any. */
const firstSetRows = 9;

const panes = { bank: bankPane, tokens: tokenPane };

export const clusterView: View = {
  id: 'cluster',
  title: 'Cluster',
  short: 'Cluster',

  draw(scene, state, size): Line[] {
    const { model, commands } = scene;
    const selection = selectionOf(model, state);
    const { border, places, menuBorder, menuRows } = arrange(scene, selection.system, size);
    const drawn = places.map(({ system, size: own }) => {
      return drawPane(panes[system](model, selection, insideOf(own, border)), border, own);
    });
    const [first = [], second = []] = drawn;
    const firstColumns = places[0]?.size.columns ?? size.columns;
    const top = firstColumns < size.columns ? beside(first, second, firstColumns) : [...first, ...second];
    const menu = menuPane(commands, insideOf({ ...size, rows: menuRows }, menuBorder));
    return [
      ...top,
      ...drawActivity(scene, { ...size, rows: size.rows - top.length - menuRows }),
      ...(menuRows > 0 ? drawPane(menu, menuBorder, { ...size, rows: menuRows }) : []),
    ];
  },

  move(model, state, motion) {
    const { cursor, length } = selectionOf(model, state);
    return { ...state, cursor: moveCursor(cursor, length, motion) };
  },

  selectedRegister: (model, state) => selectionOf(model, state).token,

  want(model, state, size, scene = { model, commands: [] }) {
    const selection = selectionOf(model, state);
    const { border, places } = arrange(scene, selection.system, size);
    const place = places.find(({ system }) => system === 'tokens');
    const keys = place ? visibleKeys(model, selection, insideOf(place.size, border)) : [];
    return keys.length > 0 ? { type: 'cells', keys } : undefined;
  },
};

/** Fills the rows that are left with the set and the newest events. */
function drawActivity({ model, commands, command = '' }: Scene, size: Size): Line[] {
  if (size.rows < leastActivityRows) return [];
  // The result of this command shows the set already.
  const isSetInResult = commandNamed(command.split(' ')[0]!, commands)?.name === 'NextIteration';
  const setSize = { ...size, rows: Math.min(size.rows, Math.max(firstSetRows, Math.floor(size.rows / 2))) };
  const set = isSetInResult ? undefined : setPane(model, insideOf(setSize, 'frame'));
  if (set && size.rows - setSize.rows <= borderSizes.frame.rows) return drawPane(set, 'frame', size);
  const rest = { ...size, rows: size.rows - (set ? setSize.rows : 0) };
  const events = drawPane(eventPane(model, insideOf(rest, 'frame')), 'frame', rest);
  return set ? [...drawPane(set, 'frame', setSize), ...events] : events;
}

/** The set that was played last, or before the first one the file. Undefined if there is no file. */
function setPane(model: Model, { columns, rows }: Size): Pane | undefined {
  const { set, plan } = model;
  const title = 'Transfers';
  if (!set) return plan && { title, lines: [join(' ', planHead(plan))] };
  const votes = roundVotes(model);
  return { title, lines: [join(' ', setHead(set)), ...transferLines(set, rows - 1 - votes.length, columns), ...votes] };
}

function eventPane({ eventLog }: Model, { columns, rows }: Size): Pane {
  const reporters = reportersIn(eventLog.events);
  const newest = [...reporters].filter(([event]) => event.level !== 'debug' && !isRoutineCall(event)).slice(-rows);
  return { title: 'Events', lines: newest.map(([event, servers]) => eventLine(event, servers, columns)) };
}
