import { blank, inverse, join, span } from '../layout/line.js';
import { ruledPane } from '../layout/pane.js';
import type { PaneRegion } from '../layout/region.js';
import { fit, padEnd } from '../layout/width.js';
import { windowAround } from '../layout/window.js';
import type { CommandRow } from '../commands.js';
import { complete } from '../input/completion.js';
import type { Ui } from '../ui/ui.js';

/** The completions, in at most `rows` rows: commands with their summaries, or possible arguments. */
export function palette(ui: Ui, commands: readonly CommandRow[], rows: number): PaneRegion | undefined {
  const candidates = complete(ui.typed, commands);
  const { columns } = ui.size;
  if (candidates.length === 0 || rows < 2) return undefined;
  const window = windowAround(ui.candidate ?? 0, candidates.length, rows - 1);
  const shown = candidates.slice(window.from, window.to);
  const width = Math.min(40, Math.max(...shown.map(({ label }) => label.length)));
  const more = candidates.length > shown.length ? ` ${window.to} of ${candidates.length} ` : ' ';
  const lines = shown.map(({ label, about, isUnavailable }, i) => {
    const isTaken = window.from + i === ui.candidate;
    const text = join(
      isTaken ? '>' : ' ',
      span(padEnd(label, width), isUnavailable ? 'quiet' : 'accent'),
      span(`  ${isUnavailable ? `⊘ ${about}` : about}`, 'quiet'),
    );
    return isTaken ? inverse(fit(text, columns)) : fit(text, columns);
  });
  return ruledPane({ title: blank, note: `${more}Tab completes `, inset: 2, lines }, columns);
}
