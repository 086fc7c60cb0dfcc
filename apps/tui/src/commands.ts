import type { Tag, TokenRead } from '@synod/client';

/** One command from the table that all front ends share. */
export interface CommandRow {
  /** Its number in the menu, if it has one. */
  readonly number: number | undefined;
  readonly name: string;
  /** `PrintLog <server> or all` */
  readonly usage: string;
  readonly summary: string;
  /** Why it cannot be used here, for example on a cluster that was started elsewhere; undefined if it can. */
  readonly unavailable: string | undefined;
  /** The possible values of an argument, counted from 0. Empty if there are none or they cannot be listed. */
  choices(argument: number): readonly string[];
}

/** The commands of the terminal UI. The caller supplies them, so that they are the same in every front end. */
export interface Commands {
  readonly rows: readonly CommandRow[];
  /** Previews in one line what `line` would do now, or what is wrong with it. Has no effect. */
  check(line: string): { readonly ok: boolean; readonly text: string };
  /** @internal Whether `check` refuses a line only because it cannot run now, so that there is nothing to correct. */
  isUntimely?(line: string): boolean;
  /** Runs a line. Never rejects: errors are in the outcome's lines. A hash search reports to `search`, and ends at its signal. */
  run(
    line: string,
    search?: { readonly onProgress: (line: string) => void; readonly signal: AbortSignal },
  ): Promise<CommandOutcome>;
}

export interface CommandOutcome {
  readonly failed: boolean;
  /** The output, as the line menu would print it. */
  readonly lines: readonly string[];
  /** @internal The token that the command has read, if it has read one. */
  readonly read?: TokenRead | undefined;
  /** @internal What the command has asked of a token, also if it has failed. */
  readonly request?: TokenRequest | undefined;
}

/** @internal */
export interface TokenRequest {
  readonly kind: 'read' | 'write' | 'create' | 'drop';
  readonly token: string;
  /** The version that a majority has confirmed; undefined if the request has failed. */
  readonly tag?: Tag;
}

/** Whether the command of this name can be used on this cluster. */
export function canRun(name: string, commands: readonly CommandRow[]): boolean {
  return commands.some((command) => command.name === name && command.unavailable === undefined);
}
