import { letterOf } from '../input/general-keys.js';
import { blank, line, inverse, join, span, type Line, type Size } from '../layout/line.js';
import { fit, lineWidth } from '../layout/width.js';
import type { Commands } from '../commands.js';
import type { Want } from '../feed.js';
import { registersTitle, type Model } from '../model/model.js';
import type { Ui } from '../ui/ui.js';
import { nextLines, nextRows } from '../views/cluster/next-step.js';
import type { Scene, ViewId } from '../views/view.js';
import { views, viewsOf } from '../views/views.js';
import { isTooSmall, isViewCovered, least, middleRows, resultRows } from './areas.js';
import { commandLine } from './command-line.js';
import { footer, longError } from './footer.js';
import { header } from './header.js';
import { drawHelp } from './help.js';
import { palette } from './palette.js';
import { drawResult } from './result.js';

/** The whole screen: exactly as many lines as there are rows, each as wide as the terminal. */
export function screen(model: Model, ui: Ui, commands: Commands): Line[] {
  const { columns, rows } = ui.size;
  if (isTooSmall(ui.size)) {
    const texts = [`Too small: ${columns}×${rows + 1}`, `At least ${least.columns}×${least.rows}`, 'q quits'];
    return exactly(
      texts.map((text) => line(text)),
      rows,
      columns,
    );
  }
  const lines = [
    header(model, columns),
    tabs(model, ui.view, columns),
    ...withLongError(exactly(middle(model, ui, commands), middleRows(ui), columns), ui, commands),
    commandLine(ui),
    footer(ui, model, commands),
  ];
  return exactly(lines, rows, columns);
}

/** The data that the view needs from the feed. A covered view asks as if it were not, so that it is ready afterwards. */
export function wantOf(model: Model, ui: Ui, commands: Commands): Want | undefined {
  const { scene, size } = divide(model, isViewCovered(ui, model) ? { ...ui, result: undefined } : ui, commands);
  return views[ui.view].want(model, ui.views[ui.view], size, scene);
}

/** Everything between the tabs and the command line. */
function middle(model: Model, ui: Ui, commands: Commands): Line[] {
  if (ui.mode === 'help') return drawHelp(ui, { model, commands: commands.rows }, middleRows(ui));
  const { scene, size, below } = divide(model, ui, commands);
  if (size.rows === 0) return below;
  const view = views[ui.view];
  const lines = viewsOf(model).includes(ui.view)
    ? view.draw(scene, ui.views[ui.view], size)
    : [line(` This cluster has no ${view.needs}. c goes back.`, 'quiet')];
  return [...exactly(lines, size.rows, size.columns), ...below];
}

/** Draws what stands below the view: the completions or a result, and the Next line. `size` is what the view keeps. */
function divide(model: Model, ui: Ui, commands: Commands): { scene: Scene; size: Size; below: Line[] } {
  const { columns } = ui.size;
  const isTyping = ui.mode === 'command line' && longError(ui, commands).length === 0;
  let panel = isTyping ? palette(ui, commands.rows, panelRows(ui)) : [];
  let command = panel.length > 0 ? ui.editor.text : undefined;
  if (panel.length === 0 && resultRows(ui, model) > 0) {
    const rows = resultRows(ui, model);
    panel = exactly(drawResult(ui, model, rows), rows, columns);
    command = model.runs.find(({ number }) => number === ui.result?.number)?.line ?? '';
  }
  const scene = { model, commands: commands.rows, command, coveredRows: panel.length };
  const room = middleRows(ui) - panel.length;
  const rows = Math.min(nextRows({ columns, rows: middleRows(ui) }), Math.floor(room / 2));
  const next = ui.view === 'cluster' ? nextLines(scene, { columns, rows }) : [];
  return { scene, size: { columns, rows: room - next.length }, below: [...panel, ...next] };
}

/** The most rows that the completions or a long error may take. */
function panelRows(ui: Ui): number {
  return Math.floor(middleRows(ui) * (2 / 3));
}

/** An error that is too long for the footer covers the lowest rows, and moves nothing. */
function withLongError(lines: readonly Line[], ui: Ui, commands: Commands): Line[] {
  const error = ui.mode === 'command line' ? longError(ui, commands).slice(0, panelRows(ui)) : [];
  return [...lines.slice(0, lines.length - error.length), ...error];
}

/** Cuts or fills lines to exactly this size. */
export function exactly(lines: readonly Line[], rows: number, columns: number): Line[] {
  return Array.from({ length: rows }, (_, i) => fit(lines[i] ?? blank, columns));
}

/** The tabs with their letters. The current one is in brackets. In a narrow terminal, the last ones lose their names. */
function tabs(model: Model, current: ViewId, columns: number): Line {
  const ids = viewsOf(model);
  const draw = (name: 'title' | 'short', named: number): Line =>
    ids.flatMap((id, i) => {
      const title = id === 'registers' ? registersTitle(model) : views[id][name];
      const label = join(span(letterOf(id), 'accent'), id === current || i < named ? ` ${title}` : '');
      return id === current ? inverse(join('[', label, ']')) : join(' ', label, ' ');
    });
  let drawn = draw('title', ids.length);
  for (let named = ids.length; named >= 0 && lineWidth(drawn) > columns; named--) drawn = draw('short', named);
  return drawn;
}
