import type { NodeId } from '@synod/kernel';
import type { KeyPress } from '../input/key-presses.js';
import { blank, inverse, join, line, span, type Line, type Size } from '../layout/line.js';
import { ruledPane } from '../layout/pane.js';
import { rowsOf, stacked, type Region } from '../layout/region.js';
import { barOf, type Bar, type ScreenLayout } from '../layout/screen-layout.js';
import { table } from '../layout/table.js';
import { clock } from '../layout/text.js';
import { clamp, showWindow, windowAround } from '../layout/window.js';
import { wrap } from '../layout/wrap.js';
import { header, type ReplicaEvent, type ReplicaRow } from '../replica/replica-screen.js';
import { runOverview, type OverviewView, type ReplicaTuiOptions } from '../replica/run-replica-tui.js';
import { keyPane, leasePane, panes, serverPane, type KeyRow, type KvOverview, type LeaseRow } from './kv-panes.js';
import { TextPage } from './text-page.js';

/** The header, the endpoints, the latest event and the footer. */
const frameRows = 4;
/** A pane's title, the titles of its columns, and one row. */
const leastPaneRows = 3;

const help = `
 Tab, Shift-Tab   go to the next or the previous pane
 ↑ ↓ PgUp PgDn    select a row, or scroll; also Home and End
 Enter            show the whole value of the selected key
 /                filter the pane by its first column
 Esc              clear the filter, or go back
 x, r             kill or restart a server (only in synod up --kv)
 c                show how to connect
 q, Ctrl-C        quit

 A revision numbers the changes of the whole store.
 A lease deletes its keys unless it is renewed in time.
 A lock's token grows with each holder, and fences off earlier ones.`;

/** What the screen needs from the program that runs the servers. */
export interface KvControls {
  /** Lines that say how to connect, which `c` shows. */
  readonly notes: readonly string[];
  /** Called when the user wants to kill or restart a server. */
  readonly control: (action: 'kill' | 'restart', server: NodeId) => void;
  /** Receives the leases on the screen, so that the next update can have their TTLs. */
  readonly onLeasesShown: (leases: readonly bigint[]) => void;
  /** The servers were started elsewhere, so `control` is not offered. */
  readonly isAttached?: boolean;
  /** Reads the whole value of one of the overview's keys; undefined if the key is gone. */
  readonly readValue?: (row: KeyRow) => Promise<string | undefined>;
}

export interface KvTuiOptions extends ReplicaTuiOptions<KvOverview>, KvControls {}

/** Shows a key-value store until the user quits or the signal aborts. Rejects as `runReplicaTui` does. */
export function runKvTui(options: KvTuiOptions): Promise<void> {
  return runOverview(new KvView(options), options);
}

/** The panes one below the other. Each has its own cursor and filter, and keys go to the one with the focus. */
export class KvView implements OverviewView<KvOverview> {
  readonly #controls: KvControls;
  readonly #places = panes.map(() => ({ cursor: 0, filter: '' }));
  #focus = 0;
  #mode: 'panes' | 'filter' | 'notes' = 'panes';
  /** The help or a value, which covers the panes. */
  #page: TextPage | undefined;

  constructor(controls: KvControls) {
    this.#controls = controls;
  }

  draw(overview: KvOverview, events: readonly ReplicaEvent[], size: Size): ScreenLayout {
    const { columns, rows } = size;
    // The header, the latest event and the footer take three rows.
    const body = stacked(this.#body(overview, size), { columns, rows: Math.max(0, rows - 3) });
    const event = events.at(-1);
    const status = event ? join(span(` ${clock(event.timeMs)}  `, 'quiet'), event.text) : blank;
    const problem = overview.problem === undefined ? blank : line(` ${overview.problem} `, 'warn');
    const view = stacked([body, rowsOf([join(problem, status)], columns)], { columns, rows: body.size.rows + 1 });
    return { size, header: header(overview, columns), view, footer: this.#footer(columns) };
  }

  press({ name, text }: KeyPress, overview: KvOverview, { columns, rows }: Size, redraw?: () => void): boolean {
    const place = this.#places[this.#focus]!;
    if (name === 'ctrl+c' || (name === 'q' && this.#mode !== 'filter')) return false;
    if (this.#page) {
      const height = Math.max(1, rows - frameRows);
      if (['esc', 'enter', '?'].includes(name)) this.#page = undefined;
      else this.#page.scroll(stepOf(name, height), columns, height);
    } else if (this.#mode === 'notes') this.#mode = 'panes';
    else if (name === 'esc') [this.#mode, place.filter] = ['panes', ''];
    else if (this.#mode === 'filter') {
      if (name === 'enter') this.#mode = 'panes';
      else place.filter = name === 'backspace' ? place.filter.replace(/.$/u, '') : place.filter + text;
      place.cursor = 0;
    } else if (name === '/') this.#mode = 'filter';
    else if (name === '?') this.#page = new TextPage('Help', help);
    else if (name === 'c') this.#mode = 'notes';
    else if (name === 'tab' || name === 'shift+tab') {
      this.#focus = (this.#focus + (name === 'tab' ? 1 : panes.length - 1)) % panes.length;
    } else {
      const lists = this.#lists(overview);
      const list = lists[this.#focus]!;
      const page = Math.max(1, heightsOf(lists, this.#focus, rows - frameRows)[this.#focus]! - 2);
      place.cursor = clamp(Math.min(place.cursor, list.length - 1) + stepOf(name, page), 0, list.length - 1);
      const key = panes[this.#focus] === keyPane ? (list[place.cursor] as KeyRow | undefined) : undefined;
      if (key && name === 'enter') void this.#showValue(key).then(redraw);
      const server = this.#canControl ? (list[place.cursor] as ReplicaRow | undefined) : undefined;
      if (server && (name === 'x' || name === 'r'))
        this.#controls.control(name === 'x' ? 'kill' : 'restart', server.id);
    }
    return true;
  }

  get #canControl(): boolean {
    return panes[this.#focus] === serverPane && !this.#controls.isAttached;
  }

  /** Shows the beginning of the value until the whole has been read. */
  async #showValue(row: KeyRow): Promise<void> {
    const preview = (this.#page = new TextPage(row.key, row.value));
    const whole = await this.#controls.readValue?.(row).then(
      (value) => new TextPage(value === undefined ? `deleted: ${row.key}` : row.key, value ?? ''),
      (error: Error) => new TextPage(`cannot read ${row.key}`, error.message),
    );
    if (whole && this.#page === preview) this.#page = whole;
  }

  /** The rows of each pane that match its filter. */
  #lists(overview: KvOverview): (readonly unknown[])[] {
    return panes.map((pane, i) => {
      const { filter } = this.#places[i]!;
      return filter === '' ? pane.rows(overview) : pane.rows(overview).filter((row) => pane.name(row).includes(filter));
    });
  }

  /** The page or the notes that are open, or else the endpoints and the panes. */
  #body(overview: KvOverview, { columns, rows }: Size): Region[] {
    if (this.#page) return [this.#page.draw(columns, Math.max(1, rows - frameRows))];
    if (this.#mode === 'notes') {
      const notes = this.#controls.notes.flatMap((note) => wrap(note, columns)).map((text) => line(text));
      return [rowsOf(notes, columns)];
    }
    const addresses = [...overview.clientPorts.values()].map(({ address }) => address);
    const endpoints = join(span(' endpoints ', 'quiet'), addresses.join(','));
    return [rowsOf([endpoints], columns), ...this.#panes(overview, columns, rows - frameRows)];
  }

  #panes(overview: KvOverview, width: number, room: number): Region[] {
    const lists = this.#lists(overview);
    const heights = heightsOf(lists, this.#focus, room);
    return panes.map((pane, i) => {
      const [list, height, { cursor, filter }, hasFocus] = [
        lists[i]!,
        heights[i]!,
        this.#places[i]!,
        i === this.#focus,
      ];
      const selected = Math.min(cursor, list.length - 1);
      const window = windowAround(selected, list.length, Math.max(0, height - 2));
      const shown = list.slice(window.from, window.to);
      if (pane === leasePane) this.#controls.onLeasesShown((shown as LeaseRow[]).map(({ id }) => id));
      const title = join(
        hasFocus ? span(`▸ ${pane.title} `, 'accent') : `  ${pane.title} `,
        filter === '' ? '' : `/${filter} `,
        span(
          `${(shown.length > 0 && showWindow(window, list.length)) || list.length.toLocaleString('en-US')} `,
          'quiet',
        ),
      );
      const cells = shown.map((row) => pane.cells(row, overview));
      const lines = (shown.length === 0 ? [] : table(pane.columns(width, overview), cells, width - 2)).map((drawn, n) =>
        hasFocus && window.from + n - 1 === selected && n > 0 ? inverse(join('› ', drawn)) : join('  ', drawn),
      );
      return ruledPane({ title, lines }, width, Math.min(height, lines.length + 1));
    });
  }

  #footer(width: number): Bar {
    const hints = (...texts: string[]): Line =>
      texts.flatMap((text) => join(' ', span(text.split(' ')[0]!, 'accent'), `${text.slice(text.indexOf(' '))} `));
    if (this.#mode === 'filter') {
      return barOf(line(` /${this.#places[this.#focus]!.filter}▏`), hints('Enter keep', 'Esc clear'), width);
    }
    if (this.#page) return barOf(hints('Esc back', '↑↓ scroll'), hints('q quit'), width);
    if (this.#mode === 'notes') return barOf(hints('Esc back'), hints('q quit'), width);
    const own = this.#canControl ? ['x kill', 'r restart'] : panes[this.#focus] === keyPane ? ['Enter value'] : [];
    return barOf(hints('Tab pane', ...own, '↑↓ select', '/ filter', 'c connect'), hints('? help', 'q quit'), width);
  }
}

/** By how many rows a key moves. */
function stepOf(key: string, page: number): number {
  return { up: -1, down: 1, pageup: -page, pagedown: page, home: -Infinity, end: Infinity }[key] ?? 0;
}

/** Shares the rows among the panes. The one with the focus is served first, and grows twice as fast as the others. */
function heightsOf(lists: readonly (readonly unknown[])[], focus: number, room: number): number[] {
  const wanted = lists.map(({ length }) => (length === 0 ? 1 : length + 2));
  const heights = lists.map(() => 0);
  const order = [focus, ...[...lists.keys()].filter((i) => i !== focus)];
  let left = room;
  const grow = (i: number, to: number): void => {
    const more = Math.min(to, wanted[i]!) - heights[i]!;
    if (more > 0 && more <= left) [heights[i], left] = [heights[i]! + more, left - more];
  };
  grow(focus, leastPaneRows);
  for (const i of order) grow(i, 1);
  // Three servers stay in sight, if there is room.
  for (const i of [focus, 0]) grow(i, leastPaneRows + 2);
  for (const i of order) grow(i, leastPaneRows);
  for (let round = 0; round < room; round++) {
    for (const i of [focus, ...order]) if (heights[i]! >= leastPaneRows) grow(i, heights[i]! + 1);
  }
  return heights;
}
