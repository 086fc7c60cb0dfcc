// Turns a layout into lines for `screen()`, which is synchronous and so cannot use Ink. A test checks that the components
// draw the same lines.
import { blank, type Line, type Size } from './line.js';
import { edgeColumns, insideOf, quiet } from './pane.js';
import { menuGap, type Outline, type Region } from './region.js';
import { nextLabel, type NextLineLayout, type Bar, type ScreenLayout } from './screen-layout.js';
import { beside } from './stack.js';
import { fit, lineWidth } from './width.js';

/** Exactly as many lines as there are rows, each as wide as the screen. */
export function flatten({ size, header, tabs, view, result, next, commandLine, footer }: ScreenLayout): Line[] {
  const bar = (ends?: Bar): Line[] =>
    ends ? [[...fit(ends.left, size.columns - lineWidth(ends.right)), ...ends.right]] : [];
  const lines = [...bar(header), ...(tabs ? [tabs.flat()] : []), ...linesOf(view)];
  if (result) lines.push(...linesOf(result));
  if (next) lines.push(...adviceLines(next));
  if (commandLine) {
    const error = commandLine.error.lines;
    lines.splice(lines.length - error.length, error.length, ...error, commandLine.line);
  }
  return exactly([...lines, ...bar(footer)], size);
}

function linesOf(region: Region): Line[] {
  switch (region.kind) {
    case 'rows':
      return exactly(region.lines, region.size);
    case 'group':
      return exactly(region.direction === 'row' ? inRow(region.parts, 0) : region.parts.flatMap(linesOf), region.size);
    case 'pane':
      return outlined(region, linesOf(region.body));
    case 'menu':
      return outlined(region, exactly(inRow(region.columns, menuGap), insideOf(region.size, region.border)));
  }
}

function inRow(parts: readonly Region[], gap: number): Line[] {
  const prepend = (right: Line[], part: Region): Line[] =>
    right.length === 0 ? linesOf(part) : beside(linesOf(part), right, part.size.columns + gap);
  return parts.reduceRight(prepend, []);
}

function outlined(outline: Outline, body: readonly Line[]): Line[] {
  const { size, border, title, note, remark, inset } = outline;
  const edge = (left: Line, right: Line): Line => {
    const start = [...quiet('─'.repeat(inset)), ...left];
    const end = right.length > 0 ? [...right, ...quiet('─'.repeat(inset))] : blank;
    return [...start, ...quiet('─'.repeat(edgeColumns(outline) - lineWidth(start) - lineWidth(end))), ...end];
  };
  if (border === 'rule') return exactly([edge(title, note), ...body], size);
  const top = [...quiet('╭'), ...edge(title, note), ...quiet('╮')];
  const bottom = [...quiet('╰'), ...edge(remark, blank), ...quiet('╯')];
  return exactly([top, ...body.map((row) => [...quiet('│'), ...row, ...quiet(' │')]), bottom], size);
}

function adviceLines({ rows, why, action }: NextLineLayout): Line[] {
  const labelled = action.lines.length === 0 ? [] : beside([nextLabel], action.lines, lineWidth(nextLabel));
  return [...Array<Line>(rows - why.lines.length - labelled.length).fill(blank), ...why.lines, ...labelled];
}

function exactly(lines: readonly Line[], { columns, rows }: Size): Line[] {
  return Array.from({ length: rows }, (_, i) => fit(lines[i] ?? blank, columns));
}
