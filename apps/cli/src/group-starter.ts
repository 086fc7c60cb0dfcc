// The parent of a command that runs under a lock. A group has no id before its command runs, so if `synod` started the
// command itself and were killed just then, the watchdog would not know what to kill. This process outlives `synod`, and
// keeps the watchdog's input open until it has written the id there.
import { spawn } from 'node:child_process';
import { closeSync, writeSync } from 'node:fs';
import { constants } from 'node:os';

export interface StartRequest {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

export type StarterReport =
  | { readonly type: 'ready' }
  | { readonly type: 'started'; readonly group: number }
  | { readonly type: 'failed'; readonly code: string | undefined };

/** The file descriptor that leads to the watchdog. */
const watchdogInput = 3;

function ignore(): void {}

/** The report is lost if `synod` has died. */
function report(message: StarterReport): void {
  process.send!(message, ignore);
}

function reportFailure(error: unknown): void {
  report({ type: 'failed', code: (error as NodeJS.ErrnoException).code });
}

function informWatchdog(group: number): void {
  try {
    writeSync(watchdogInput, `${group}\n`);
    closeSync(watchdogInput);
  } catch {
    // The command runs without a watchdog. `synod` warns if it could not start one.
  }
}

function start({ command: [program, ...args], env }: StartRequest): void {
  const child = spawn(program!, args, { detached: true, stdio: 'inherit', env });
  child.once('error', reportFailure);
  if (child.pid === undefined) return;
  informWatchdog(child.pid);
  report({ type: 'started', group: child.pid });
  child.once('exit', (code, signal) => {
    process.exitCode = code ?? 128 + constants.signals[signal!];
  });
}

// A service manager may signal every process of the service. This one must stay to pass on the command's exit code.
for (const signal of process.argv.slice(2)) process.on(signal, ignore);
process.once('message', (request: StartRequest) => {
  try {
    start(request);
  } catch (error) {
    reportFailure(error);
  }
});
report({ type: 'ready' });
