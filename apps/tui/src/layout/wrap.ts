import type { Line } from './line.js';
import { flow } from './stack.js';
import { begin } from './width.js';

/** An upper bound on the UTF-16 units in one column, even for composed emoji. */
const mostPerColumn = 16;

/** Wraps text to `width` columns, between words where possible. Only spaces are dropped. */
export function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  let rest = text;
  while (rest !== '') {
    // A result may be one line of megabytes, so look only at the part that could fit.
    const near = rest.slice(0, (width + 1) * mostPerColumn);
    const most = begin(near, Math.max(1, width)) || near.slice(0, 1);
    if (most.length === rest.length) return [...lines, rest];
    const space = rest[most.length] === ' ' ? most.length : Math.max(0, most.lastIndexOf(' '));
    const line = most.slice(0, space).trim() === '' ? most : most.slice(0, space);
    lines.push(line.trimEnd());
    rest = rest.slice(line.length).trimStart();
  }
  return lines;
}

/** Wraps a line between its words. A styled piece, such as a command to type, stays together. */
export function wrapLine(line: Line, width: number): Line[] {
  const pieces = line.flatMap((span): Line[] => {
    if (span.style !== undefined) return [[span]];
    const words = span.text.match(/\s*\S+|\s+/g) ?? [];
    return words.map((text) => [{ text }]);
  });
  return flow(pieces, width, '').map(([first, ...rest]) => [{ ...first, text: first!.text.trimStart() }, ...rest]);
}
