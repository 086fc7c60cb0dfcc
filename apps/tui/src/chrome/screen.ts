import { letterOf } from '../input/general-keys.js';
import { flatten } from '../layout/flatten.js';
import { blank, line, inverse, join, span, type Line, type Size } from '../layout/line.js';
import { rowsOf, type Region } from '../layout/region.js';
import { barOf, type ScreenLayout } from '../layout/screen-layout.js';
import { lineWidth } from '../layout/width.js';
import type { Commands } from '../commands.js';
import type { Want } from '../feed.js';
import { registersTitle, type Model } from '../model/model.js';
import type { Ui } from '../ui/ui.js';
import { adviceOf, nextRows } from '../views/cluster/next-step.js';
import type { Scene, ViewId } from '../views/view.js';
import { views, viewsOf } from '../views/views.js';
import { isTooSmall, isViewCovered, least, middleRows, resultRows } from './areas.js';
import { commandLine } from './command-line.js';
import { footer, longError } from './footer.js';
import { header } from './header.js';
import { helpPane } from './help.js';
import { palette } from './palette.js';
import { resultPane } from './result.js';

/** The whole screen: exactly as many lines as there are rows, each as wide as the terminal. */
export function screen(model: Model, ui: Ui, commands: Commands): Line[] {
  return flatten(screenLayout(model, ui, commands));
}

/** The parts of the screen, which the components lay out. */
export function screenLayout(model: Model, ui: Ui, commands: Commands): ScreenLayout {
  const { size } = ui;
  const { columns, rows } = size;
  if (isTooSmall(size)) {
    const texts = [`Too small: ${columns}×${rows + 1}`, `At least ${least.columns}×${least.rows}`, 'q quits'];
    const notice = texts.map((text) => line(text));
    return { size, view: rowsOf(notice, columns, rows) };
  }
  const error = ui.mode === 'command line' ? longError(ui, commands).slice(0, panelRows(ui)) : [];
  return {
    size,
    header: header(model, columns),
    tabs: tabs(model, ui.view, columns),
    ...middle(model, ui, commands),
    commandLine: { line: commandLine(ui), error: rowsOf(error, columns) },
    footer: barOf(footer(ui, model, commands), blank, columns),
  };
}

/** The data that the view needs from the feed. A covered view asks as if it were not, so that it is ready afterwards. */
export function wantOf(model: Model, ui: Ui, commands: Commands): Want | undefined {
  const { scene, size } = divide(model, isViewCovered(ui, model) ? { ...ui, result: undefined } : ui, commands);
  return views[ui.view].want(model, ui.views[ui.view], size, scene);
}

type BelowView = Pick<ScreenLayout, 'result' | 'next'>;

/** Everything between the tabs and the command line. */
function middle(model: Model, ui: Ui, commands: Commands): BelowView & { readonly view: Region } {
  if (ui.mode === 'help') return { view: helpPane(ui, { model, commands: commands.rows }, middleRows(ui)) };
  const { scene, size, below } = divide(model, ui, commands);
  const view = views[ui.view];
  const isShown = size.rows > 0 && viewsOf(model).includes(ui.view);
  if (isShown) return { view: view.draw(scene, ui.views[ui.view], size), ...below };
  const notice = line(` This cluster has no ${view.needs}. c goes back.`, 'quiet');
  return { view: rowsOf([notice], size.columns, size.rows), ...below };
}

/**
 * Divides the middle rows between the view and the parts below it: the completions or a result, and the Next line.
 * The returned `size` is the room that is left for the view.
 */
function divide(model: Model, ui: Ui, commands: Commands): { scene: Scene; size: Size; below: BelowView } {
  const { columns } = ui.size;
  const isTyping = ui.mode === 'command line' && longError(ui, commands).length === 0;
  let result = isTyping ? palette(ui, commands.rows, panelRows(ui)) : undefined;
  let command = result && ui.editor.text;
  if (!result && resultRows(ui, model) > 0) {
    result = resultPane(ui, model, resultRows(ui, model));
    command = model.runs.find(({ number }) => number === ui.result?.number)?.line ?? '';
  }
  const coveredRows = result?.size.rows ?? 0;
  const scene = { model, commands: commands.rows, command, coveredRows };
  const room = middleRows(ui) - coveredRows;
  const rows = Math.min(nextRows({ columns, rows: middleRows(ui) }), Math.floor(room / 2));
  const next = ui.view === 'cluster' ? adviceOf(scene, { columns, rows }) : undefined;
  return { scene, size: { columns, rows: room - (next?.rows ?? 0) }, below: { result, next } };
}

/** The most rows that the completions or a long error may take. */
function panelRows(ui: Ui): number {
  return Math.floor(middleRows(ui) * (2 / 3));
}

/** The tabs with their letters. The current one is in brackets. In a narrow terminal, the last ones lose their names. */
function tabs(model: Model, current: ViewId, columns: number): Line[] {
  const ids = viewsOf(model);
  const draw = (name: 'title' | 'short', named: number): Line[] =>
    ids.map((id, i) => {
      const title = id === 'registers' ? registersTitle(model) : views[id][name];
      const label = join(span(letterOf(id), 'accent'), id === current || i < named ? ` ${title}` : '');
      return id === current ? inverse(join('[', label, ']')) : join(' ', label, ' ');
    });
  let drawn = draw('title', ids.length);
  for (let named = ids.length; named >= 0 && lineWidth(drawn.flat()) > columns; named--) drawn = draw('short', named);
  return drawn;
}
