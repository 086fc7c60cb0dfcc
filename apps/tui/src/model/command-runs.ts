import type { TokenRequest } from '../commands.js';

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
  /** @internal What it has asked of a token. It is known once the command has ended. */
  readonly request?: TokenRequest | undefined;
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
  end: Omit<CommandRun, 'number' | 'line'>,
): readonly CommandRun[] {
  return runs.map((run) => (run.number === number ? { ...run, ...end } : run));
}
