import { letterOf } from '../input/general-keys.js';
import { clean } from '../layout/clean.js';
import { blank, line, inverse, join, span, type Line } from '../layout/line.js';
import { fit, lineWidth } from '../layout/width.js';
import { wrap } from '../layout/wrap.js';
import type { Commands } from '../commands.js';
import type { Model } from '../model/model.js';
import type { Ui } from '../ui/ui.js';
import { viewIds, type ViewId } from '../views/view.js';
import { views } from '../views/views.js';
import { bodyRows, isTooSmall, isViewCovered, least, middleRows, resultRows } from './areas.js';
import { commandLine } from './command-line.js';
import { footer } from './footer.js';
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
    tabs(ui.view, columns),
    ...exactly(middle(model, ui, commands), middleRows(ui), columns),
    commandLine(ui),
    footer(ui, model, commands),
  ];
  return exactly(lines, rows, columns);
}

/** The view, with a command's result or the completions below it. */
function middle(model: Model, ui: Ui, commands: Commands): Line[] {
  const rows = middleRows(ui);
  if (ui.mode === 'help') return drawHelp(ui, commands.rows, rows);
  const list = ui.mode === 'command line' ? aboveCommandLine(ui, commands, Math.floor(rows * (2 / 3))) : [];
  const isListed = list.length > 0;
  if (!isListed && isViewCovered(ui, model)) return drawResult(ui, model, rows);
  const bottom = isListed ? list : ui.result ? drawResult(ui, model, resultRows(ui, model)) : [];
  const room = isListed ? rows - list.length : bodyRows(ui, model);
  const size = { columns: ui.size.columns, rows: room };
  const scene = { model, commands: commands.rows };
  return [...exactly(views[ui.view].draw(scene, ui.views[ui.view], size), room, size.columns), ...bottom];
}

/** The completions. If there are none, the whole error of a refused line, where the footer cuts it off. */
function aboveCommandLine(ui: Ui, commands: Commands, rows: number): Line[] {
  const completions = palette(ui, commands.rows, rows);
  if (completions.length > 0 || !ui.isRefused) return completions;
  const { ok, text } = commands.check(ui.editor.text);
  const parts = wrap(clean(` ✗ ${text}`), ui.size.columns);
  if (ok || parts.length === 1) return [];
  return parts.slice(0, rows).map((part) => line(part, 'bad'));
}

/** Cuts or fills lines to exactly this size. */
export function exactly(lines: readonly Line[], rows: number, columns: number): Line[] {
  return Array.from({ length: rows }, (_, i) => fit(lines[i] ?? blank, columns));
}

/** The tabs with their letters. The current one is in brackets. */
function tabs(current: ViewId, columns: number): Line {
  const long = draw(current, 'title');
  return fit(lineWidth(long) <= columns ? long : draw(current, 'short'), columns);
}

function draw(current: ViewId, name: 'title' | 'short'): Line {
  return viewIds.flatMap((id) => {
    const label = join(span(letterOf(id), 'accent'), ` ${views[id][name]}`);
    return id === current ? inverse(join('[', label, ']')) : join(' ', label, ' ');
  });
}
