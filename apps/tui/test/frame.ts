import { screenLayout } from '../src/chrome/screen.js';
import type { Size } from '../src/layout/line.js';
import type { Model } from '../src/model/model.js';
import { newUi, type Ui } from '../src/ui/ui.js';
import { freshView, type ViewId, type ViewState } from '../src/views/view.js';
import { views } from '../src/views/views.js';
import { NotedCommands, rows } from './commands.js';
import { rendered } from './ink-screen.js';

/** What may be drawn on in terminals of 80×24 and 200×60. */
export const small: Size = { columns: 80, rows: 23 };
export const large: Size = { columns: 200, rows: 59 };

/** The whole screen as Ink renders it, without the spaces at the ends of lines. */
export function frame(model: Model, changes: Partial<Ui> = {}, size: Size = small): string {
  return text(rendered(screenLayout(model, { ...newUi(size), ...changes }, new NotedCommands())));
}

/** One view as Ink renders it. A view that is one pane comes without the sides and the bottom of its frame. */
export function viewFrame(id: ViewId, model: Model, state: Partial<ViewState> = {}, size: Size = small): string {
  const view = views[id].draw({ model, commands: rows }, { ...freshView, ...state }, size);
  const lines = rendered({ size, view });
  if (id === 'cluster') return text(lines).trimEnd();
  return text([lines[0]!, ...lines.slice(1, -1).map((line) => line.slice(1, -1))]).trimEnd();
}

function text(lines: readonly string[]): string {
  return lines.map((line) => line.trimEnd()).join('\n');
}
