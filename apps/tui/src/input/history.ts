/** How many lines are kept. */
const kept = 500;

/** The entered lines, oldest first, and the position while browsing them. */
export interface InputHistory {
  readonly lines: readonly string[];
  /** Which line is shown; undefined: what is being typed. */
  readonly at: number | undefined;
  /** What was typed before browsing began. */
  readonly draft: string;
}

export function historyOf(lines: readonly string[]): InputHistory {
  return { lines: lines.slice(-kept), at: undefined, draft: '' };
}

/** Adds an entered line, unless it repeats the previous one. */
export function remember({ lines }: InputHistory, line: string): InputHistory {
  return historyOf(line === '' || line === lines.at(-1) ? lines : [...lines, line]);
}

/** Moves one line back or forward. `text` is the current input; the result has its replacement. */
export function look(
  history: InputHistory,
  by: -1 | 1,
  text: string,
): { readonly history: InputHistory; readonly text: string } {
  const { lines, at } = history;
  const draft = at === undefined ? text : history.draft;
  const next = (at ?? lines.length) + by;
  if (next < 0) return { history, text };
  if (next >= lines.length) return { history: { lines, at: undefined, draft: '' }, text: draft };
  return { history: { lines, at: next, draft }, text: lines[next]! };
}
