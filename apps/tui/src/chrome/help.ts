import { blank, join, line, span, type Line } from '../layout/line.js';
import { viewPane } from '../layout/pane.js';
import type { PaneRegion } from '../layout/region.js';
import { padEnd } from '../layout/width.js';
import { clamp, showWindow } from '../layout/window.js';
import type { Binding, Place } from '../input/action.js';
import { suspendKey } from '../input/general-keys.js';
import { offeredBindings, showKey } from '../input/keymap.js';
import type { Ui } from '../ui/ui.js';
import type { Scene } from '../views/view.js';
import { views } from '../views/views.js';

/** Lists the keys of this view and all commands, from the tables that define them. */
export function helpLines(ui: Ui, scene: Scene): readonly Line[] {
  const { view, canSuspend } = ui;
  const { commands } = scene;
  const offered = offeredBindings(scene).filter(({ keys }) => canSuspend || !keys.includes(suspendKey));
  const section = (title: string, place: Place): Line[] => {
    const own = offered.filter(({ places }) => places.includes(place));
    return own.length === 0 ? [] : [line(title, 'strong'), ...summarise(own).map(drawBinding), blank];
  };
  const widest = Math.max(...commands.map(({ usage }) => usage.length), 0);
  return [
    ...section(`In ${views[view].title}`, view),
    ...(view === 'cluster' ? section('On a server', 'server') : []),
    ...(views[view].selectedRegister ? section('On a token', 'token') : []),
    ...(view === 'timeline' ? section('In an opened row', 'message') : []),
    ...section('Everywhere', 'everywhere'),
    ...section('In the command line', 'command line'),
    line('Commands', 'strong'),
    ...commands.map(({ number, usage, summary, unavailable }) =>
      join(
        span(`  ${number ?? ' '} ${padEnd(usage, widest)}  `, unavailable === undefined ? 'accent' : 'quiet'),
        unavailable === undefined ? summary : span(`⊘ ${unavailable}`, 'quiet'),
      ),
    ),
    blank,
    line('Symbols: ● up  ○ starting  ↻ catching up  ◌ disconnected  ◐ silent  ✗ down', 'quiet'),
    line('         ⊘ not available here', 'quiet'),
  ];
}

/** The help in `rows` rows. */
export function helpPane(ui: Ui, scene: Scene, rows: number): PaneRegion {
  const lines = helpLines(ui, scene);
  const page = rows - 2;
  const from = clamp(ui.helpScroll, 0, Math.max(0, lines.length - page));
  const window = { from, to: Math.min(lines.length, from + page) };
  const head = { title: 'Keys', about: 'Esc goes back', note: showWindow(window, lines.length) };
  return viewPane({ ...head, lines: lines.slice(from, window.to) }, { ...ui.size, rows });
}

const keyColumns = 18;

function drawBinding({ keys, description }: Binding): Line {
  return join(span(padEnd(`  ${keys.map(showKey).join(' ')}`, keyColumns), 'accent'), description);
}

/** Merges the bindings of the digits into one line. */
function summarise(own: readonly Binding[]): readonly Binding[] {
  const isDigit = ({ keys }: Binding) => /^\d$/.test(keys[0]!);
  const first = own.find(isDigit);
  return own.flatMap((binding) => {
    if (!isDigit(binding)) return [binding];
    return binding === first
      ? [{ ...binding, keys: ['1 … 9'], description: 'start the command with that number' }]
      : [];
  });
}
