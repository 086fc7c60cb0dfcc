import { clean } from '../layout/clean.js';
import { line } from '../layout/line.js';
import { ruledPane } from '../layout/pane.js';
import type { PaneRegion } from '../layout/region.js';
import { widthOf } from '../layout/width.js';
import { clamp, showWindow } from '../layout/window.js';

/** A text of any length under a title, which scrolls. */
export class TextPage {
  readonly #title: string;
  readonly #text: string;
  #folded: { readonly width: number; readonly rows: readonly string[] } | undefined;
  #top = 0;

  constructor(title: string, text: string) {
    this.#title = title;
    this.#text = text;
  }

  scroll(step: number, width: number, height: number): void {
    this.#top = clamp(this.#top + step, 0, this.#rows(width).length - height);
  }

  /** The title, and up to `height` rows. */
  draw(width: number, height: number): PaneRegion {
    this.scroll(0, width, height);
    const rows = this.#rows(width);
    const shown = rows.slice(this.#top, this.#top + height);
    const place = showWindow({ from: this.#top, to: this.#top + shown.length }, rows.length);
    const title = line(` ${this.#title} `, 'accent');
    return ruledPane({ title, note: place && ` ${place} `, lines: shown.map((row) => line(row)) }, width);
  }

  #rows(width: number): readonly string[] {
    if (this.#folded?.width !== width) this.#folded = { width, rows: fold(this.#text, width) };
    return this.#folded.rows;
  }
}

/** Unlike `wrap`, this keeps every space, and is quick enough for a megabyte of any script. */
function fold(text: string, width: number): string[] {
  // This variation selector makes the character before it two columns wide.
  const widths = new Map([['\ufe0f', 1]]);
  const rows: string[] = [];
  for (const paragraph of text.split('\n').map(clean)) {
    let [from, to, used] = [0, 0, 0];
    for (const char of paragraph) {
      if (!widths.has(char)) widths.set(char, widthOf(char));
      if (used + widths.get(char)! > width) {
        rows.push(paragraph.slice(from, to));
        [from, used] = [to, 0];
      }
      to += char.length;
      used += widths.get(char)!;
    }
    rows.push(paragraph.slice(from));
  }
  return rows;
}
