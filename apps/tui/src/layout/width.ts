import stringWidth from 'string-width';
import type { Line, Span } from './line.js';

const ascii = /^[\x20-\x7e]*$/;
const graphemes = new Intl.Segmenter();

/** Columns that a text takes on a terminal. */
export function widthOf(text: string): number {
  return ascii.test(text) ? text.length : stringWidth(text);
}

export function lineWidth(line: Line): number {
  return line.reduce((width, { text }) => width + widthOf(text), 0);
}

/** At most `width` columns; what is left out shows as `…`. */
export function cut(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  return width <= 0 ? '' : `${begin(text, width - 1)}…`;
}

export function padEnd(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - widthOf(text)));
}

/** A line of exactly `width` columns: cut, or filled with spaces. */
export function fit(line: Line, width: number, align: 'left' | 'right' = 'left'): Line {
  const has = lineWidth(line);
  if (has === width) return line;
  if (has > width) return cutLine(line, width);
  const space = { text: ' '.repeat(width - has) };
  return align === 'left' ? [...line, space] : [space, ...line];
}

/** The longest beginning of at most `width` columns. */
export function begin(text: string, width: number): string {
  if (ascii.test(text)) return text.slice(0, width);
  let kept = '';
  let columns = 0;
  for (const { segment } of graphemes.segment(text)) {
    columns += widthOf(segment);
    if (columns > width) break;
    kept += segment;
  }
  return kept;
}

/** The longest end of at most `width` columns. */
export function end(text: string, width: number): string {
  let from = text.length;
  let columns = 0;
  for (const { segment, index } of [...graphemes.segment(text)].reverse()) {
    columns += widthOf(segment);
    if (columns > width) break;
    from = index;
  }
  return text.slice(from);
}

/** Leaves out the characters that take no column and belong to no other character. Escape sequences stay. */
export function withoutInvisible(text: string): string {
  if (!/[\p{Mark}\p{Format}\p{Default_Ignorable_Code_Point}]/u.test(text)) return text;
  const characters = Array.from(graphemes.segment(text), ({ segment }) => segment);
  return characters.filter((character) => character === '\u001b' || widthOf(character) > 0).join('');
}

function cutLine(line: Line, width: number): Line {
  const kept: Span[] = [];
  let rest = Math.max(0, width - 1);
  for (const span of line) {
    const text = begin(span.text, rest);
    kept.push({ ...span, text });
    rest -= widthOf(text);
    if (text !== span.text) break;
  }
  // A character of two columns may not have fitted into the last one.
  return width <= 0 ? [] : [...kept, { text: ' '.repeat(rest) + '…' }];
}
