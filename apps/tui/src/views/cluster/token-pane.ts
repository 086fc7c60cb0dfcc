// The first view's pane of the token manager. It has two forms. If the servers fit side by side, each is a column of
// the table of tokens. Otherwise the servers are listed first, and each token has its copies on the lines below it.
import { blank, inverse, join, line, span, type Line, type Size } from '../../layout/line.js';
import type { PaneContent } from '../../layout/pane.js';
import { flow } from '../../layout/stack.js';
import { table, wrappingTable, type Column } from '../../layout/table.js';
import { fit, lineWidth, widthOf } from '../../layout/width.js';
import { showWindow, windowAround, type Window } from '../../layout/window.js';
import { registerNodes, registersTitle, type Model } from '../../model/model.js';
import { registerRow, type RegisterRow } from '../../model/register-rows.js';
import { stateOf, type ServerModel } from '../../model/server-model.js';
import { showValue } from '../register-value.js';
import { shortState, showSilences, showState, stateSigns, stateWidth } from '../server-sign.js';
import { pointer } from '../view.js';
import { selectionRemark, tokensOf, type Selection } from './selection.js';

const copyWidth = ' tag 10, writer'.length;
const tokenColumns: readonly Column[] = [
  { title: ' token', max: 24 },
  { title: 'value', grows: true, min: 8 },
];
/** What the id and the value of a token need beside the servers. */
const tokenWidth = 16;

/** With this many spare columns for each server and for the value, the states are spelled in full. */
const roomyMargin = 8;

interface Arrangement {
  readonly form: 'columns' | 'list';
  readonly servers: Window;
  readonly tokens: Window;
  /** The lines of copies below each token. */
  readonly copyLines: number;
}

/** Whether each server can have a column of its own. */
function hasColumns(model: Model, columns: number): boolean {
  const width = registerNodes(model).reduce((sum, node) => sum + 2 + columnWidth(node), tokenWidth);
  return tokensOf(model.layout).length > 0 && width <= columns;
}

/** A server's column has room for any state, so that it keeps its place. */
function columnWidth({ id }: ServerModel): number {
  return Math.max(copyWidth, widthOf(` ${id} ○ starting`));
}

function copyLinesOf(model: Model, columns: number): number {
  const mostCopies = (model.layout?.tokens ?? []).reduce((most, { replicas }) => Math.max(most, replicas.length), 0);
  return flowCopies(Array<Line>(mostCopies).fill(blank), registerNodes(model), columns).length;
}

/** The rows in which a pane of this width shows all servers, and all tokens or the first `mostTokens`. */
export function tokenRows(model: Model, columns: number, mostTokens = Infinity): number {
  const tokens = Math.min(tokensOf(model.layout).length, mostTokens);
  if (hasColumns(model, columns)) return 1 + tokens;
  const serverRows = 1 + registerNodes(model).length;
  return tokens === 0 ? serverRows : serverRows + 1 + tokens * (1 + copyLinesOf(model, columns));
}

/** Decides what is visible. That must not depend on the tokens' values, because only the visible ones are fetched. */
function arrange(model: Model, selection: Selection, { columns, rows }: Size): Arrangement {
  const nodes = registerNodes(model);
  const tokens = tokensOf(model.layout);
  const tokenCursor = selection.cursor - (selection.length - tokens.length);
  if (hasColumns(model, columns)) {
    const servers = { from: 0, to: nodes.length };
    return { form: 'columns', servers, tokens: windowAround(tokenCursor, tokens.length, rows - 1), copyLines: 0 };
  }

  const copyLines = copyLinesOf(model, columns);
  const rowsPerToken = 1 + copyLines;
  const listRows = tokens.length === 0 ? 0 : Math.min(1 + tokens.length * rowsPerToken, Math.ceil(rows / 2));
  const serverRows = Math.min(nodes.length, Math.max(1, rows - 1 - listRows));
  return {
    form: 'list',
    servers: windowAround(tokenCursor + nodes.length, nodes.length, serverRows),
    tokens: windowAround(tokenCursor, tokens.length, Math.max(1, Math.floor((rows - 2 - serverRows) / rowsPerToken))),
    copyLines,
  };
}

/** The keys of the tokens that a pane of this size shows. */
export function visibleKeys(model: Model, selection: Selection, size: Size): string[] {
  const { from, to } = arrange(model, selection, size).tokens;
  const visible = tokensOf(model.layout).slice(from, to);
  return visible.map(({ key }) => key);
}

export function tokenPane(model: Model, selection: Selection, size: Size): PaneContent {
  const { form, servers, tokens, copyLines } = arrange(model, selection, size);
  const nodes = registerNodes(model);
  const names = tokensOf(model.layout);
  const rows = names.slice(tokens.from, tokens.to).map((name) => registerRow(name, model.servers, model.layout));
  const lines = form === 'list' ? serverList(nodes.slice(servers.from, servers.to), selection, size.columns) : [];

  const columnNodes = form === 'columns' ? nodes : [];
  const isSelected = (row: RegisterRow): boolean => row.key === selection.token?.key;
  const cells = rows.map((row) => [
    line(`${pointer(isSelected(row))}${row.token}`),
    showValue(row, model),
    ...columnNodes.map(({ id }) => join(' ', showCopy(row, id))),
  ]);
  const isRoomy = hasColumns(model, size.columns - roomyMargin * (nodes.length + 1));
  const columns = [...tokenColumns, ...columnNodes.map((node) => serverColumn(node, selection, isRoomy))];
  const room = { columns: size.columns, rows: size.rows - lines.length - rows.length * copyLines };
  const { header, blocks } = wrappingTable(columns, cells, room);
  if (rows.length > 0) lines.push(header);
  for (const [i, row] of rows.entries()) {
    lines.push(...(isSelected(row) ? blocks[i]!.map(inverse) : blocks[i]!));
    if (form === 'columns') continue;
    const copies = row.replicas.map(({ server }) => join(span(`${server} `, 'quiet'), showCopy(row, server)));
    lines.push(...flowCopies(copies, nodes, size.columns));
  }

  const serverPosition = showWindow(servers, nodes.length);
  const positions = [showWindow(tokens, names.length), serverPosition && `servers ${serverPosition}`];
  return {
    title: registersTitle(model),
    about: 'a majority of the copies decides',
    position: positions.filter((text) => text !== '').join('; '),
    lines,
    remark: selectionRemark(selection, 'tokens'),
  };
}

function serverColumn(node: ServerModel, { server }: Selection, isRoomy: boolean): Column {
  const state = stateOf(node);
  const { sign, style } = stateSigns[state];
  const name = `${pointer(node === server)}${node.id} `;
  const heading = join(name, isRoomy ? showState(node) : span(`${sign} ${shortState(state)}`, style));
  const min = isRoomy ? widthOf(name) + stateWidth : columnWidth(node);
  return { title: node === server ? inverse(heading) : heading, min };
}

function serverList(nodes: readonly ServerModel[], { server }: Selection, width: number): Line[] {
  const columns: Column[] = [{ title: ' server' }, { title: 'state', min: stateWidth }, { title: '', grows: true }];
  const cells = nodes.map((node) => [
    line(`${pointer(node === server)}${node.id}`),
    showState(node),
    showSilences(node),
  ]);
  return table(columns, cells, width).map((row, i) => (i > 0 && nodes[i - 1] === server ? inverse(row) : row));
}

/** Aligns copies in columns that have room for the longest name of a server. */
function flowCopies(copies: readonly Line[], nodes: readonly ServerModel[], columns: number): Line[] {
  const indent = '    ';
  const width = Math.max(0, ...nodes.map(({ id }) => widthOf(id))) + copyWidth;
  const padded = copies.map((copy) => fit(copy, Math.max(width, lineWidth(copy))));
  return flow(padded, columns - indent.length, ' ').map((row) => join(indent, row));
}

/** The version of one server's copy: `tag 2, writer`, or `tag 1, behind` if another copy is newer. */
function showCopy({ replicas, writer }: RegisterRow, id: string): Line {
  const replica = replicas.find(({ server }) => server === id);
  if (!replica) return line('no copy', 'quiet');
  const { cell, standing, silent, state } = replica;
  if (state === 'down' || state === 'silent') return line('?', 'quiet');
  if (standing === 'unknown') return silent ? line('◐ silent', 'warn') : line('?', 'quiet');
  const version = cell ? `tag ${cell.tag[0]}` : 'empty';
  if (standing === 'behind') return line(`${version}, behind`, 'warn');
  if (silent) return line(`${version}, silent`, 'warn');
  return join(version, id === writer ? span(', writer', 'quiet') : '');
}
