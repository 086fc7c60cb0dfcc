import { screen } from '../src/chrome/screen.js';
import { textOf, type Size } from '../src/layout/line.js';
import type { Model } from '../src/model/model.js';
import { newUi, type Ui } from '../src/ui/ui.js';
import { freshView, type ViewId, type ViewState } from '../src/views/view.js';
import { views } from '../src/views/views.js';
import { NotedCommands, rows } from './commands.js';

/** What may be drawn on in terminals of 80×24 and 200×60. */
export const small: Size = { columns: 80, rows: 23 };
export const large: Size = { columns: 200, rows: 59 };

/** The whole screen as text, without the spaces at the ends of lines. */
export function frame(model: Model, changes: Partial<Ui> = {}, size: Size = small): string {
  return text(screen(model, { ...newUi(size), ...changes }, new NotedCommands()).map(textOf));
}

/** One view as text. A view that is one pane comes without the sides and the bottom of its frame. */
export function viewFrame(id: ViewId, model: Model, state: Partial<ViewState> = {}, size: Size = small): string {
  const lines = views[id].draw({ model, commands: rows }, { ...freshView, ...state }, size).map(textOf);
  if (id === 'cluster') return text(lines);
  return text([lines[0]!, ...lines.slice(1, -1).map((line) => line.slice(1, -1))]).trimEnd();
}

function text(lines: readonly string[]): string {
  return lines.map((line) => line.trimEnd()).join('\n');
}
