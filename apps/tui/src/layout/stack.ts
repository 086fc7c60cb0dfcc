import { blank, join, type Line } from './line.js';
import { fit, lineWidth } from './width.js';

/** Two blocks side by side, the left one `leftColumns` wide. */
export function beside(left: readonly Line[], right: readonly Line[], leftColumns: number): Line[] {
  return Array.from({ length: Math.max(left.length, right.length) }, (_, i) => [
    ...fit(left[i] ?? blank, leftColumns),
    ...(right[i] ?? blank),
  ]);
}

/** Puts items side by side, with a gap between them, and begins a new line where the next would not fit. */
export function flow(items: readonly Line[], columns: number, gap = '   '): Line[] {
  const lines: Line[] = [];
  for (const item of items) {
    const last = lines.at(-1);
    if (last && lineWidth(last) + gap.length + lineWidth(item) <= columns)
      lines[lines.length - 1] = join(last, gap, item);
    else lines.push(item);
  }
  return lines;
}
