import type { Hashed } from '@synod/client';
import { clean } from '../layout/clean.js';
import { blank, inverse, join, line, span, type Line, type Size } from '../layout/line.js';
import { ruledPane, titleOf, type PaneContent } from '../layout/pane.js';
import type { PaneRegion } from '../layout/region.js';
import { table, wrappingTable, type Column } from '../layout/table.js';
import { count } from '../layout/text.js';
import { clamp, showWindow, windowAround } from '../layout/window.js';
import {
  registerNames,
  registerRow,
  type RegisterName,
  type RegisterRow,
  type ReplicaCell,
} from '../model/register-rows.js';
import { wrap } from '../layout/wrap.js';
import { latest } from '../model/latest.js';
import { registersTitle, serverOf, type Model } from '../model/model.js';
import { showDomain, showValue } from './register-value.js';
import { showState, stateWidth } from './server-sign.js';
import { matches, moveCursor, pointer, showFilter, type PaneView, type ViewState } from './view.js';

/** Every token and register: what it holds, since when, and which replicas agree. */
export const registersView: PaneView = {
  id: 'registers',
  title: 'Tokens',
  short: 'Tokens',
  needs: 'tokens',

  draw({ model }, state, size): PaneContent {
    const names = namesOf(model, state);
    const cursor = clamp(state.cursor ?? 0, 0, Math.max(0, names.length - 1));
    const selected = names[cursor];
    const detail = selected ? detailPane(registerRow(selected, model.servers, model.layout), model, size) : undefined;
    // A blank line stands between the list and the detail.
    const listRows = size.rows - (detail ? detail.size.rows + 1 : 0);
    const window = windowAround(cursor, names.length, Math.max(1, listRows - 1));
    const tokens = names.filter(({ token }) => token !== undefined).length;
    const about = `${count(tokens, 'token')}, ${count(names.length - tokens, 'register')}${showFilter(state)}`;
    const head = { title: registersTitle(model), about, note: showWindow(window, names.length) };
    if (names.length === 0) return { ...head, lines: [line('  Nothing to show.', 'quiet')] };
    const rows = names.slice(window.from, window.to).map((name) => registerRow(name, model.servers, model.layout));
    const cells = rows.map((row, i) => drawRow(row, model, window.from + i === cursor));
    const { header, blocks } = wrappingTable(columns, cells, { ...size, rows: listRows });
    const lines = blocks.flatMap((block, i) => (window.from + i === cursor ? block.map(inverse) : block));
    return { ...head, lines: [header, ...lines, blank], detail };
  },

  move(model, state, motion) {
    return { ...state, cursor: moveCursor(state.cursor ?? 0, namesOf(model, state).length, motion) };
  },

  selectedRegister(model, state) {
    const names = namesOf(model, state);
    return names[clamp(state.cursor ?? 0, 0, names.length - 1)];
  },

  want: () => ({ type: 'cells' }),
};

const columns: readonly Column[] = [
  { title: ' name', min: 10, max: 30 },
  { title: 'kind', min: 8 },
  { title: 'tag', min: 8 },
  { title: 'replicas' },
  { title: 'value', grows: true, min: 14 },
];

function drawRow(row: RegisterRow, model: Model, isSelected: boolean): Line[] {
  const { key, token, newest, replicas, agreeing } = row;
  const silent = replicas.some((replica) => replica.silent !== undefined);
  return [
    line(`${pointer(isSelected)}${token ?? key}`),
    line(token === undefined ? 'register' : 'token', 'quiet'),
    newest ? line(showTag(newest.tag)) : line('–', 'quiet'),
    join(newest ? showAgreement(replicas, agreeing) : '–', silent ? span(' ◐', 'warn') : ''),
    showValue(row, model),
  ];
}

/** Replicas whose cells are unknown are not said to differ. */
function showAgreement(replicas: readonly ReplicaCell[], agreeing: number): Line {
  const share = `${agreeing}/${replicas.length}`;
  if (agreeing === replicas.length) return line(`✓ ${share}`, 'good');
  const isBehind = replicas.some(({ standing }) => standing === 'behind');
  return line(`${isBehind ? '≠' : '?'} ${share}`, 'warn');
}

/** The selected token or register: its parts, and then a row for each of its servers. */
function detailPane(row: RegisterRow, model: Model, { columns: width, rows }: Size): PaneRegion {
  const { key, token, writer, replicas } = row;
  const title = join(titleOf(token === undefined ? key : `token ${token}`), ' ');
  const labelWidth = ' partial  '.length;
  const parts = partsOf(row, model).flatMap(([label, text]) => {
    return wrap(clean(text), width - labelWidth).map((part, i) => {
      return join(span(` ${i === 0 ? label : ''}`.padEnd(labelWidth), 'quiet'), part);
    });
  });
  const cells = replicas.map((replica) => [
    line(` ${replica.server}`),
    line(roleOf(replica, writer)),
    showState(serverOf(model, replica.server)!),
    join(showCopy(replica), showSilence(replica)),
  ]);
  const copies = table(replicaColumns, cells, width);
  // In a low terminal, the parts give way to the copies, and to the header and one row of the list.
  const room = Math.max(0, rows - copies.length - 4);
  return ruledPane({ title, inset: 1, lines: [...parts.slice(0, room), ...copies] }, width);
}

const replicaColumns: readonly Column[] = [
  { title: ' server' },
  { title: 'role' },
  { title: 'state', min: stateWidth },
  { title: 'copy', grows: true },
];

/** The parts of a token. Drawing starts no search, so the final state is known only after a read of this version. */
function partsOf({ token = '', newest }: RegisterRow, { reads }: Model): [label: string, text: string][] {
  if (!newest?.written) return [];
  const { name, domain, partial } = newest.written;
  const read = reads?.get(token);
  const final = read && showTag(read.tag) === showTag(newest.tag) ? read.token.final : undefined;
  return [
    ['name', name],
    ['domain', showDomain(domain)],
    ['partial', partial ? showSearch(partial, domain.mid) : 'none'],
    ['final', final ? showSearch(final, domain.high) : 'unknown until the token is read'],
    ['tag', showTag(newest.tag)],
  ];
}

function showSearch({ x, hash }: Hashed, end: bigint): string {
  return `x=${x} (hash ${hash}), the least hash below ${end}`;
}

function roleOf({ server }: ReplicaCell, writer: string | undefined): string {
  if (writer === undefined) return '?';
  return writer === server || writer === 'any' ? 'writer' : 'reader';
}

function showCopy({ cell, standing, state }: ReplicaCell): Line {
  if (standing === 'unknown') return line('?', 'quiet');
  const copy = cell ? showTag(cell.tag) : 'empty';
  if (state === 'down') return line(`${copy} when last seen`, 'quiet');
  if (standing === 'behind') return line(`≠ ${copy} behind`, 'warn');
  return cell ? line(`✓ ${copy}`, 'good') : line(copy, 'quiet');
}

function showSilence({ silent, state }: ReplicaCell): Line {
  if (!silent || state === 'silent') return blank;
  return line(`  ◐ silent ${silent === 'both' ? 'about it' : `in the ${silent} phase`}`, 'warn');
}

/** `3@S2`, as the commands print it. */
function showTag([counter, writer]: readonly [number, string]): string {
  return `${counter}@${writer}`;
}

function namesOf({ servers, layout }: Model, { filter }: ViewState): readonly RegisterName[] {
  return filtered(allNames(layout, ...servers.flatMap(({ cells }) => cells ?? [])), filter);
}

const allNames = latest(registerNames);

const filtered = latest((names: readonly RegisterName[], filter: string) => {
  return filter === '' ? names : names.filter(({ key, token = '' }) => matches(filter, key, token));
});
