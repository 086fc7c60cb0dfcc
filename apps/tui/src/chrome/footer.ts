import { clean } from '../layout/clean.js';
import { join, line, span, type Line } from '../layout/line.js';
import { fit, lineWidth } from '../layout/width.js';
import { wrap } from '../layout/wrap.js';
import type { Commands } from '../commands.js';
import type { Binding } from '../input/action.js';
import { commandsIn } from '../input/command-lines.js';
import { complete } from '../input/completion.js';
import { cancelKey } from '../input/general-keys.js';
import { bindingFor, offeredBindings, showKey } from '../input/keymap.js';
import type { Model } from '../model/model.js';
import { placesOf } from '../ui/places.js';
import type { Ui } from '../ui/ui.js';

/** The keys that matter here, or the search that runs; while a command is typed, what it would do or what is wrong with it. */
export function footer(ui: Ui, model: Model, commands: Commands): Line {
  const { columns } = ui.size;
  const isTyped = ui.mode === 'command line' && ui.editor.text.trim() !== '';
  if (isTyped && longError(ui, commands).length === 0) return fit(preview(ui, commands), columns);
  if (ui.search !== undefined)
    return fit(join(' ', span(showKey(cancelKey), 'accent'), ` cancels  ${ui.search}`), columns);
  const places = placesOf(ui, model);
  const bindings = offeredBindings({ model, commands: commands.rows });
  const hints = places
    .flatMap((place) => bindings.filter((binding) => binding.places.includes(place)))
    // An earlier place may give the key another meaning.
    .filter((binding) => bindingFor(binding.keys[0]!, places) === binding)
    .flatMap(hintsOf);
  // The hints for help and quit are always shown.
  const last = hints.filter(({ action }) => action.type === 'help' || action.type === 'quit');
  let room = columns - last.reduce((sum, { line }) => sum + lineWidth(line), 0);
  const shown = hints.filter(({ line }) => {
    if (last.some((one) => one.line === line)) return true;
    if (lineWidth(line) > room) return false;
    room -= lineWidth(line);
    return true;
  });
  return fit(join(...shown.map(({ line }) => line)), columns);
}

/** The error of a refused line, if it needs several rows. It then stands above the command line, and not in the footer. */
export function longError({ isRefused, editor, size }: Ui, commands: Commands): Line[] {
  if (!isRefused) return [];
  const { ok, text } = commands.check(editor.text);
  const parts = wrap(clean(` ✗ ${text}`), size.columns);
  return ok || parts.length === 1 ? [] : parts.map((part) => line(part, 'bad'));
}

/** The footer hint of a binding, if it has one. */
function hintsOf({ keys, hint, action }: Binding): { readonly action: Binding['action']; readonly line: Line }[] {
  const key = keys[0] === 'up' ? '↑↓' : showKey(keys[0]!);
  return hint === undefined ? [] : [{ action, line: join(' ', span(key, 'accent'), ` ${hint} `) }];
}

/** A line that can still be completed is not wrong yet. */
function preview({ editor, isRefused }: Ui, commands: Commands): Line {
  const lines = commandsIn(editor.text);
  const { ok, text } =
    lines.length > 1
      ? { ok: true, text: `runs these ${lines.length} commands in order` }
      : commands.check(lines[0] ?? '');
  if (ok) return join(span(' ✓ ', 'good'), span('Enter', 'accent'), ` ${text}`);
  const lacksArguments = text.startsWith('usage: ');
  const isUnfinished = !isRefused && (lacksArguments || complete(editor.text, commands.rows).length > 0);
  return isUnfinished ? join(' … ', span(text, 'quiet')) : join(span(` ✗ ${text}`, 'bad'));
}
