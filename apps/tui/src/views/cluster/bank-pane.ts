import { inverse, join, line, textOf, type Line, type Size } from '../../layout/line.js';
import type { PaneContent } from '../../layout/pane.js';
import { bar } from '../../layout/sparkline.js';
import { flow } from '../../layout/stack.js';
import { table, type Column } from '../../layout/table.js';
import { showWindow, windowAround } from '../../layout/window.js';
import { fit, lineWidth, padEnd, widthOf } from '../../layout/width.js';
import { wrap } from '../../layout/wrap.js';
import { ledgerServers, type Model } from '../../model/model.js';
import { fundsOf, type ServerModel } from '../../model/server-model.js';
import { showServer, showState, stateWidth } from '../server-sign.js';
import { pointer } from '../view.js';
import { lastRound } from './last-round.js';
import { selectionRemark, type Selection } from './selection.js';

const barWidth = 5;
/** The index of the bar among the cells of a row. */
const barColumn = 2;
/** A table that could show fewer servers gives way to a plain list of the balances. */
const leastTableRows = 5;

/** The rows in which the pane shows everything: the table's header, the servers, and the sum. */
export function bankRows(model: Model): number {
  return ledgerServers(model).length + 2;
}

/** The bank's servers with their money, and below them the sum of all money. */
export function bankPane(model: Model, selection: Selection, size: Size): PaneContent {
  const servers = ledgerServers(model);
  const pane = {
    title: 'Bank',
    about: 'consensus only when money is short',
    remark: selectionRemark(selection, 'bank'),
  };
  const sum = whereTheMoneyIs(servers);
  // The sum wraps only into rows that are free, so that its length moves nothing else.
  const withSum = (lines: readonly Line[]): Line[] => {
    const parts = wrap(sum, size.columns - 1);
    const shown = lines.length + parts.length <= size.rows ? parts : [sum];
    return [...lines, ...shown.map((text) => line(` ${text}`))];
  };
  const tableRows = size.rows - 2;
  if (tableRows < Math.min(leastTableRows, servers.length)) {
    const balances = servers.map((one) =>
      fit(join(pointer(one === selection.server), showServer(one), ' ', spendableOf(one)), balanceWidth(one)),
    );
    return { ...pane, lines: withSum(flow(balances, size.columns, '  ')) };
  }

  const window = windowAround(selection.cursor, servers.length, tableRows);
  const shown = servers.slice(window.from, window.to);
  const most = Math.max(...servers.map((server) => Number(fundsOf(server).spendable)));
  const idWidth = Math.max(...servers.map(({ id }) => widthOf(id)));
  const cells = shown.map((server) => [
    join(`${pointer(server === selection.server)}${padEnd(server.id, idWidth)} `, showState(server)),
    spendableOf(server),
    ...figuresOf(server, model, most),
  ]);
  const rows = table(columnsFor(idWidth), cells, size.columns);
  const lines = rows.map((row, i) =>
    i > 0 && shown[i - 1] === selection.server ? highlighted(row, cells[i - 1]!) : row,
  );
  return { ...pane, position: showWindow(window, servers.length), lines: withSum(lines) };
}

/**
 * Highlights a row of the table, but not its bar of money and the space on both sides. An inverted bar would have the
 * colour of the background, and so look like a gap.
 */
function highlighted(row: Line, cells: readonly Line[]): Line {
  const barAt = row.findIndex((one) => one === cells[barColumn]?.[0]);
  if (barAt < 0) return inverse(row);
  const before = row.slice(0, barAt - 1);
  const spacedBar = row.slice(barAt - 1, barAt + 2);
  const after = row.slice(barAt + 2);
  return join(inverse(before), textOf(spacedBar), inverse(after));
}

/** Leaves room for the sign of a state and for three digits, so that the next balance keeps its place. */
function balanceWidth(server: ServerModel): number {
  return widthOf(` ${server.id} ✗ `) + Math.max(3, lineWidth(spendableOf(server)));
}

/** Each column has room for its longest usual content, so that none comes, goes or moves. */
function columnsFor(idWidth: number): Column[] {
  return [
    { title: ' server', min: idWidth + 2 + stateWidth },
    { title: 'spendable', align: 'right' },
    { title: '', min: barWidth, priority: 3 },
    { title: 'log', align: 'right', priority: 1 },
    { title: 'pending', align: 'right', priority: 1 },
    { title: 'blocks', align: 'right', priority: 1 },
    { title: 'last round', min: '(1, S1) committed'.length, grows: true, priority: 2 },
  ];
}

function isKnown({ reach, ledger }: ServerModel): boolean {
  return reach === 'answers' && ledger !== undefined;
}

function spendableOf(server: ServerModel): Line {
  return isKnown(server) ? line(String(fundsOf(server).spendable), 'strong') : line('?', 'quiet');
}

/** The cells after the balance. The bar is full at `most`. */
function figuresOf(server: ServerModel, model: Model, most: number): Line[] {
  if (!server.ledger || !isKnown(server)) return [];
  const { logLength, pending, height } = server.ledger.status;
  const money = bar(Number(fundsOf(server).spendable), most, barWidth);
  return [
    line(padEnd(money, barWidth), 'accent'),
    line(String(logLength)),
    line(String(pending), pending > 0 ? 'warn' : undefined),
    line(String(height)),
    lastRound(server, model),
  ];
}

/**
 * Money that has been paid stays in the log of the payer's server, until a block credits it to the payee. The balances
 * and the logs add up to all money only if every server answers, and all have the same blocks.
 */
function whereTheMoneyIs(servers: readonly ServerModel[]): string {
  const known = servers.filter(isKnown);
  const unknown = servers.filter((server) => !isKnown(server));
  if (known.length === 0) return 'The money is unknown until a server answers.';
  const committed = known.reduce((sum, server) => sum + fundsOf(server).committed, 0n);
  const spendable = known.reduce((sum, server) => sum + fundsOf(server).spendable, 0n);
  const paid = committed - spendable;
  const parts = `${spendable} spendable${paid > 0n ? ` + ${paid} in no block yet` : ''}`;
  if (unknown.length > 0) return `${parts}; the money of ${namesOf(unknown)} is unknown`;

  const top = Math.max(...known.map(({ ledger }) => ledger!.status.height));
  const behind = known.filter(({ ledger }) => ledger!.status.height < top);
  if (behind.length > 0) return `${parts}; blocks are missing at ${namesOf(behind)}`;
  if (paid === 0n) return `${committed} in all, and all of it is spendable`;
  const payers = known.filter((server) => fundsOf(server).spendable < fundsOf(server).committed);
  return `${committed} = ${spendable} spendable + ${paid} paid by ${namesOf(payers)}, in no block yet`;
}

function namesOf(servers: readonly ServerModel[]): string {
  return servers.length > 3 ? `${servers.length} servers` : servers.map(({ id }) => id).join(', ');
}
