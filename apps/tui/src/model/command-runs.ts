const keptRuns = 50;

/** An entered command and its result. */
export interface CommandRun {
  /** From 1, in the order in which they were given. */
  readonly number: number;
  /** As typed. */
  readonly line: string;
  readonly state: 'running' | 'done' | 'failed';
  /** Its output. */
  readonly lines: readonly string[];
}

/** The notes of the start are shown like the result of a command that precedes the first. */
export const notesNumber = 0;

export function addNotes(runs: readonly CommandRun[], lines: readonly string[]): readonly CommandRun[] {
  return [{ number: notesNumber, line: 'Notes', state: 'done', lines }, ...runs];
}

export function beginRun(runs: readonly CommandRun[], number: number, line: string): readonly CommandRun[] {
  return [...runs, { number, line, state: 'running', lines: [] } as const].slice(-keptRuns);
}

export function endRun(
  runs: readonly CommandRun[],
  number: number,
  state: CommandRun['state'],
  lines: readonly string[],
): readonly CommandRun[] {
  return runs.map((run) => (run.number === number ? { ...run, state, lines } : run));
}
