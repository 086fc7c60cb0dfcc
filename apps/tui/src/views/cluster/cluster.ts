// The first view has a pane for the bank, one for the tokens, and the menu. This file shares out the room between them.
import { commandNamed } from '../../input/completion.js';
import { join, type Line, type Size } from '../../layout/line.js';
import { borderSizes, drawPane, insideOf, type Border, type Pane } from '../../layout/pane.js';
import { beside } from '../../layout/stack.js';
import { ledgerServers, registerNodes, type Model } from '../../model/model.js';
import { eventLine, isRoutineCall } from '../event-line.js';
import { moveCursor, systemOfCommand, type Scene, type System, type View } from '../view.js';
import { bankPane } from './bank-pane.js';
import { roundVotes } from './last-round.js';
import { menuPane } from './menu.js';
import { selectionOf, type Selection } from './selection.js';
import { planHead, setHead, transferLines } from './set-lines.js';
import { tokenPane, visibleKeys } from './token-pane.js';

/** From this width on, two panes stand side by side. */
const wideColumns = 140;
/** A pane that scrolls needs this many rows to be of use, and so do the set and the events. */
const leastRows = 6;

const panes = { bank: bankPane, tokens: tokenPane };

export const clusterView: View = {
  id: 'cluster',
  title: 'Cluster',
  short: 'Cluster',

  draw(scene, state, size): Line[] {
    const { model, commands } = scene;
    const selection = selectionOf(model, state);
    const { border, places, menuRows } = arrange(scene, selection, size);
    const drawn = places.map(({ system, size: own }) => {
      return drawPane(panes[system](model, selection, insideOf(own, border)), border, own);
    });
    const [first = [], second = []] = drawn;
    const firstColumns = places[0]?.size.columns ?? size.columns;
    const top = firstColumns < size.columns ? beside(first, second, firstColumns) : [...first, ...second];
    const menu = menuPane(commands, insideOf(size, border).columns);
    return [
      ...top,
      ...drawActivity(scene, { ...size, rows: size.rows - top.length - menuRows }),
      ...(menuRows > 0 ? drawPane(menu, border, { ...size, rows: menuRows }) : []),
    ];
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

interface Arrangement {
  readonly border: Border;
  readonly places: readonly { readonly system: System; readonly size: Size }[];
  /** 0 if the menu is left out. */
  readonly menuRows: number;
  /** Whether every pane shows all its rows. */
  readonly isWhole: boolean;
}

/**
 * A command's result takes the room of the menu first, and then that of the system which the command is not about.
 * Without a result, a lack of room costs the frames first. Then the panes scroll, and at last only the selected is left.
 */
function arrange({ model, commands, command }: Scene, selection: Selection, size: Size): Arrangement {
  const systems: System[] = [];
  if (ledgerServers(model).length > 0) systems.push('bank');
  if (registerNodes(model).length > 0) systems.push('tokens');
  const focus = systemOfCommand(command ?? '', model, commands) ?? selection.system;
  const focused = systems.length > 1 ? [focus] : systems;

  const attempt = (shown: readonly System[], border: Border): Arrangement => {
    const menuLines = command === undefined ? menuPane(commands, insideOf(size, border).columns).lines.length : 0;
    const wanted = menuLines + borderSizes[border].rows;
    const menuRows = menuLines > 0 && size.rows - wanted >= leastRows ? wanted : 0;
    return { border, menuRows, ...share(model, selection, shown, border, { ...size, rows: size.rows - menuRows }) };
  };

  const framed = attempt(systems, 'frame');
  if (framed.isWhole) return framed;
  if (command !== undefined) {
    const places = focused.map((system) => ({ system, size }));
    return { border: size.rows > 2 ? 'frame' : 'rule', places, menuRows: 0, isWhole: false };
  }
  const unframed = attempt(systems, 'rule');
  const hasRoomForBoth = unframed.isWhole || size.rows - unframed.menuRows >= 2 * leastRows;
  return hasRoomForBoth ? unframed : attempt(focused, 'rule');
}

/** Gives each system the rows that it needs. If there are too few, each gets at least half of them. */
function share(
  model: Model,
  selection: Selection,
  systems: readonly System[],
  border: Border,
  { columns, rows }: Size,
): Pick<Arrangement, 'places' | 'isWhole'> {
  const isSideBySide = systems.length > 1 && columns >= wideColumns;
  const widths = isSideBySide ? [Math.floor(columns / 2), Math.ceil(columns / 2)] : [columns, columns];
  const [first = 0, second = 0] = systems.map((system, i) => {
    // A pane is measured in more room than there is, so that it does not shrink to fit.
    const ample = insideOf({ columns: widths[i]!, rows: rows + 2 * leastRows }, border);
    return panes[system](model, selection, ample).lines.length + borderSizes[border].rows;
  });
  const needed = isSideBySide ? Math.max(first, second) : first + second;
  // Rows that are too few for the set and the events go to the last pane.
  const used = rows - needed < leastRows ? rows : needed;
  const upper = Math.min(first, Math.max(used - second, Math.ceil(used / 2) + 1));
  const heights = isSideBySide || systems.length === 1 ? [used, used] : [upper, used - upper];
  const places = systems.map((system, i) => ({ system, size: { columns: widths[i]!, rows: heights[i]! } }));
  return { places, isWhole: needed <= rows };
}

/** Fills the rows that are left with the set and the newest events. */
function drawActivity({ model, commands, command = '' }: Scene, size: Size): Line[] {
  if (size.rows < leastRows) return [];
  // The result of this command shows the set already.
  const isSetInResult = commandNamed(command.split(' ')[0]!, commands)?.name === 'NextIteration';
  const set = isSetInResult ? undefined : setPane(model, insideOf(size, 'frame'));
  const needed = set ? set.lines.length + borderSizes.frame.rows : 0;
  if (set && size.rows - needed < leastRows) return drawPane(set, 'frame', size);
  const rest = { ...size, rows: size.rows - needed };
  const events = drawPane(eventPane(model, insideOf(rest, 'frame')), 'frame', rest);
  return set ? [...drawPane(set, 'frame', { ...size, rows: needed }), ...events] : events;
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
  const newest = [...eventLog.events].filter((event) => event.level !== 'debug' && !isRoutineCall(event)).slice(-rows);
  return { title: 'Events', lines: newest.map((event) => join(' ', eventLine(event, columns - 1))) };
}
