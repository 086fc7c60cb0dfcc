// `synod kv lock` runs its command through `ProcessTree` on Windows, and through `ProcessGroup` everywhere else. This
// file has the code that both use.
import { escapeLine } from '@synod/kernel';
import { writeErr } from './commands/write-out.js';

export const stopSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];
export const forwardedSignals: readonly NodeJS.Signals[] = [...stopSignals, 'SIGUSR1', 'SIGUSR2'];

/** How long processes get to stop, on a platform that can ask them to. */
export interface Patience {
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs: number;
  /** How long after a forwarded request to stop the rest of the group may outlast the command. */
  readonly cleanUpMs: number;
}

/** A command and the processes that it starts. They are ended if this process dies. */
export interface LockedCommand {
  /** Passes on a signal that this process has got. */
  forward(signal: NodeJS.Signals): void;
  /** Runs the command until it exits, or ends it when `stop` fires. Resolves to the exit code that a shell would report. */
  run(stop: AbortSignal, patience: Patience): Promise<number>;
}

/** Prints why a command cannot be run, given the system's error code. Returns the exit code that a shell has for that. */
export function reportStartFailure(command: readonly string[], code: string | undefined): number {
  const program = escapeLine(command[0]!);
  const problem = code === 'ENOENT' ? 'command not found' : code;
  writeErr(`synod: cannot run ${program}: ${problem}${shellAdvice(program)}\n`);
  return code === 'ENOENT' ? 127 : 126;
}

/** Windows starts only programs by itself. */
function shellAdvice(program: string): string {
  const isBatchFile = process.platform === 'win32' && /\.(cmd|bat)$/i.test(program);
  if (!isBatchFile) return '';
  return `. A batch file needs a shell: write \`-- cmd /c ${program}\``;
}
