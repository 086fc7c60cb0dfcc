// Shares out the rows of the first view. The result depends on the terminal's size, on the subject, and on how many
// servers and tokens there are, but never on their states, so nothing moves while the cluster works.
import type { Size } from '../../layout/line.js';
import { borderSizes, insideOf } from '../../layout/pane.js';
import type { Border } from '../../layout/region.js';
import { ledgerServers, registerNodes, type Model } from '../../model/model.js';
import { systemOfCommand, type Scene, type System } from '../view.js';
import { bankRows } from './bank-pane.js';
import { menuRowsFor, rowsWithArguments } from './menu.js';
import type { Selection } from './selection.js';
import { tokenRows } from './token-pane.js';

/** A terminal at least this wide has room for all columns of two panes side by side. */
const wideColumns = 180;
/** The set and the events need this many rows to be of use. */
export const leastActivityRows = 6;
/** With fewer rows, only the selected system is shown. */
const leastRowsForBoth = 6;
/** The short form of the bank has the balances and their sum. */
const shortBankLines = 2;
/** The lines that the tokens get before the bank gets more than its short form. */
const firstTokenLines = 7;
/** The lines that the systems get before the menu and the frames get any, at most. Longer lists scroll. */
const firstLines = 16;

interface Arrangement {
  readonly border: Border;
  readonly places: readonly { readonly system: System; readonly size: Size }[];
  readonly menuBorder: Border;
  /** 0 if the menu is left out. */
  readonly menuRows: number;
}

/**
 * Further rows go to the systems, the menu, the frames, the rest of long lists and the activity, in this order, and
 * none takes a row back. A command's result takes the room of the menu, and then that of the system that it is not about.
 * While a token is the subject, the menu also gives way to tokens that would be out of sight.
 */
export function arrange(scene: Scene, selection: Selection, size: Size): Arrangement {
  const { model, commands, command, coveredRows = 0 } = scene;
  const all = (['bank', 'tokens'] as const).filter((system) => serversOf(system, model) > 0);
  const focus = systemOfCommand(command ?? '', model, commands) ?? selection.system;
  const focused = all.length > 1 ? [focus] : all;
  const uncoveredRows = size.rows + coveredRows;
  const systems = uncoveredRows < leastRowsForBoth ? focused : all;

  const needs = needsOf(systems, model, size.columns);
  const first = Math.min(needs.leastLines, firstLines);
  const wantedMenuLines = menuRowsFor(commands, insideOf(size, 'frame').columns);
  const rowsForAll = needs.lines + wantedMenuLines + (needs.stacked + 1) * borderSizes.frame.rows;
  const wouldTokensScroll = needs.lines > needs.leastLines && rowsForAll > uncoveredRows;
  const menuLines = command === undefined && wouldTokensScroll && isAboutToken(scene, selection) ? 0 : wantedMenuLines;
  const menuCost = menuLines === 0 ? 0 : menuLines + borderSizes.rule.rows;
  // A frame takes one row more than a rule. `afterMenu` is negative if the menu does not fit, and so on.
  const afterSystems = uncoveredRows - first - needs.stacked;
  const afterMenu = afterSystems - menuCost;
  const afterFrames = afterMenu - needs.stacked;
  const afterMenuFrame = afterFrames - Math.min(1, menuLines);
  const border = afterFrames >= 0 ? 'frame' : 'rule';
  const menuBorder = afterMenuFrame >= 0 ? 'frame' : 'rule';

  if (command !== undefined) {
    const areAllWhole = needs.lines + needs.stacked * borderSizes[border].rows <= size.rows;
    if (areAllWhole) return { border, menuBorder, menuRows: 0, places: share(needs, needs.lines, border, size.rows) };
    const places = focused.map((system) => ({ system, size }));
    return { border: size.rows > borderSizes.frame.rows ? 'frame' : 'rule', menuBorder, menuRows: 0, places };
  }
  const lines = Math.min(needs.lines, first + Math.min(0, afterSystems) + Math.max(0, afterMenuFrame));
  const hasRowForArguments = afterMenuFrame > needs.lines - first && menuLines < rowsWithArguments;
  const hasMenu = afterMenu >= 0 && menuLines > 0;
  const menuRows = hasMenu ? menuLines + Number(hasRowForArguments) + borderSizes[menuBorder].rows : 0;
  return { border, menuBorder, menuRows, places: share(needs, lines, border, size.rows - menuRows) };
}

/** Whether a token is selected, or the last command was about the tokens or their servers. */
function isAboutToken({ model, commands }: Scene, { token }: Selection): boolean {
  return token !== undefined || systemOfCommand(model.runs.at(-1)?.line ?? '', model, commands) === 'tokens';
}

function serversOf(system: System, model: Model): number {
  return (system === 'bank' ? ledgerServers(model) : registerNodes(model)).length;
}

/** The room in which the panes would show everything, without their borders. */
interface Needs {
  readonly panes: readonly {
    readonly system: System;
    readonly columns: number;
    readonly lines: number;
    readonly leastLines: number;
  }[];
  /** How many panes stand one below the other. */
  readonly stacked: number;
  readonly lines: number;
  /** The lines with only one token. Further tokens scroll, rather than take a frame or the bank's columns away. */
  readonly leastLines: number;
}

function needsOf(systems: readonly System[], model: Model, width: number): Needs {
  const needsOfPane = (system: System, columns: number): Needs['panes'][number] => {
    if (system === 'bank') return { system, columns, lines: bankRows(model), leastLines: bankRows(model) };
    const inside = columns - borderSizes.frame.columns;
    return { system, columns, lines: tokenRows(model, inside), leastLines: tokenRows(model, inside, 1) };
  };
  const panes = systems.map((system) => needsOfPane(system, width));
  const lines = panes.reduce((sum, pane) => sum + pane.lines, 0);
  const halves = [needsOfPane('bank', Math.floor(width / 2)), needsOfPane('tokens', Math.ceil(width / 2))];
  const linesBeside = Math.max(...halves.map((pane) => pane.lines));
  const isSideBySide = systems.length > 1 && width >= wideColumns && linesBeside <= lines;
  if (isSideBySide) {
    const leastLines = Math.max(...halves.map((pane) => pane.leastLines));
    return { panes: halves, stacked: 1, lines: linesBeside, leastLines };
  }
  return { panes, stacked: panes.length, lines, leastLines: panes.reduce((sum, pane) => sum + pane.leastLines, 0) };
}

/** Shares `lines` between the panes. If they are too few even for one token, the bank shrinks first, because it has a short form. */
function share(needs: Needs, lines: number, border: Border, rows: number): Arrangement['places'] {
  const { panes, stacked } = needs;
  const borderRows = borderSizes[border].rows;
  const needed = lines + stacked * borderRows;
  // Rows that are too few for the set and the events go to the last pane, unless it would scroll further in them.
  const used = lines === needs.lines && rows - needed < leastActivityRows ? rows : needed;
  const [first = 0, second = 0] = panes.map((pane) => pane.lines);
  const upperLines = Math.max(lines - second, shortBankLines, lines - firstTokenLines);
  const shrunk = Math.min(first, upperLines, Math.max(lines - second, Math.ceil(lines / 2)));
  const isBankWhole = needs.leastLines <= Math.min(lines, firstLines);
  const upper = (isBankWhole ? first : shrunk) + borderRows;
  const heights = stacked === 1 ? [used, used] : [upper, used - upper];
  return panes.map(({ system, columns }, i) => ({ system, size: { columns, rows: heights[i]! } }));
}
