// The first view has a pane for the bank, one for the tokens, and the menu.
import { commandNamed } from '../../input/completion.js';
import { join, type Size } from '../../layout/line.js';
import { borderSizes, insideOf, paneOf, type PaneContent } from '../../layout/pane.js';
import { heightOf, sideBySide, stacked, type Region } from '../../layout/region.js';
import type { Model } from '../../model/model.js';
import { eventLine, isRoutineCall, reportersIn } from '../event-line.js';
import { moveCursor, type Scene, type View } from '../view.js';
import { arrange, leastActivityRows } from './arrangement.js';
import { bankPane } from './bank-pane.js';
import { roundVotes } from './last-round.js';
import { menuOf } from './menu.js';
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

  draw(scene, state, size): Region {
    const { model, commands } = scene;
    const selection = selectionOf(model, state);
    const { border, places, menuBorder, menuRows } = arrange(scene, selection, size);
    const systems = places.map(({ system, size: own }) => {
      return paneOf(panes[system](model, selection, insideOf(own, border)), border, own);
    });
    const isSideBySide = places.some((place) => place.size.columns < size.columns);
    const top = isSideBySide ? [sideBySide(systems)] : systems;
    const activity = activityPanes(scene, { ...size, rows: size.rows - heightOf(top) - menuRows });
    const menu = menuRows > 0 ? [menuOf(commands, menuBorder, { ...size, rows: menuRows })] : [];
    return stacked([...top, ...activity, ...menu], size);
  },

  move(model, state, motion) {
    const { cursor, length } = selectionOf(model, state);
    return { ...state, cursor: moveCursor(cursor, length, motion) };
  },

  selectedRegister: (model, state) => selectionOf(model, state).token,

  want(model, state, size, scene = { model, commands: [] }) {
    const selection = selectionOf(model, state);
    const { border, places } = arrange(scene, selection, size);
    const place = places.find(({ system }) => system === 'tokens');
    const keys = place ? visibleKeys(model, selection, insideOf(place.size, border)) : [];
    return keys.length > 0 ? { type: 'cells', keys } : undefined;
  },
};

/** Fills the rows that are left with the set and the newest events. */
function activityPanes({ model, commands, command = '' }: Scene, size: Size): Region[] {
  if (size.rows < leastActivityRows) return [];
  // The result of this command shows the set already.
  const isSetInResult = commandNamed(command.split(' ')[0]!, commands)?.name === 'NextIteration';
  const setSize = { ...size, rows: Math.min(size.rows, Math.max(firstSetRows, Math.floor(size.rows / 2))) };
  const set = isSetInResult ? undefined : setPane(model, insideOf(setSize, 'frame'));
  if (set && size.rows - setSize.rows <= borderSizes.frame.rows) return [paneOf(set, 'frame', size)];
  const rest = { ...size, rows: size.rows - (set ? setSize.rows : 0) };
  const events = paneOf(eventPane(model, insideOf(rest, 'frame')), 'frame', rest);
  return set ? [paneOf(set, 'frame', setSize), events] : [events];
}

/** The set that was played last, or before the first one the file. Undefined if there is no file. */
function setPane(model: Model, { columns, rows }: Size): PaneContent | undefined {
  const { set, plan } = model;
  const title = 'Transfers';
  if (!set) return plan && { title, lines: [join(' ', planHead(plan))] };
  const votes = roundVotes(model);
  return { title, lines: [join(' ', setHead(set)), ...transferLines(set, rows - 1 - votes.length, columns), ...votes] };
}

function eventPane({ eventLog }: Model, { columns, rows }: Size): PaneContent {
  const reporters = reportersIn(eventLog.events);
  const newest = [...reporters].filter(([event]) => event.level !== 'debug' && !isRoutineCall(event)).slice(-rows);
  return { title: 'Events', lines: newest.map(([event, servers]) => eventLine(event, servers, columns)) };
}
