import { spawn, type ChildProcess } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { constants } from 'node:os';
import { launchedVariable, type CleanupState } from './launched.js';

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** Resets colours, turns off bracketed paste, shows the cursor and leaves the alternate screen. */
const restoreScreen = '\u001b[0m\u001b[?2004l\u001b[?25h\u001b[?1049l';

/** Whether these arguments open the terminal UI. They are validated later, by the child process. */
export function opensTerminal(args: readonly string[]): boolean {
  const [command] = args;
  if (!process.stdin.isTTY || !process.stdout.isTTY || process.env['TERM'] === 'dumb') return false;
  if (process.env[launchedVariable] !== undefined) return false;
  return (command === 'up' && !args.includes('--plain')) || command === 'tui';
}

/**
 * Runs `synod` as a child on this terminal, so that the parent can clean up even if the child gets SIGKILL. Returns the
 * child's exit code, or 128+n if signal n ended it.
 */
export async function launch(script: string, args: readonly string[]): Promise<number> {
  const child = spawn(process.execPath, [...process.execArgv, script, ...args], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    // React keeps a record of every render for as long as the process lives, except in production. So whatever the shell
    // exports is overridden.
    env: { ...process.env, NODE_ENV: 'production', [launchedVariable]: '1' },
  });
  const left: Required<CleanupState> = { temporary: null, hasScreen: false };
  child.on('message', (state: CleanupState) => Object.assign(left, state));
  passSignals(child);
  const { code, signal } = await exitOf(child);
  // Node itself restores echo and line mode when this process exits.
  if (left.hasScreen) process.stdout.write(restoreScreen);
  if (left.temporary !== null) await rm(left.temporary, { recursive: true, force: true, maxRetries: 5 });
  if (signal === null) return code ?? 1;
  process.stderr.write(`synod: terminated by ${signal}\n`);
  return 128 + constants.signals[signal];
}

/**
 * Forwards signals to the child. The first goes as a message, because the terminal sends Ctrl-C to both processes and
 * it must not count twice. The second goes as a real signal, and ends the child at once.
 */
function passSignals(child: ChildProcess): void {
  const passed = new Set<NodeJS.Signals>();
  for (const signal of signals) {
    process.on(signal, () => {
      if (passed.has(signal) || !child.connected) child.kill(signal);
      else child.send({ signal });
      passed.add(signal);
    });
  }
}

function exitOf(child: ChildProcess): Promise<{ code: number | null; signal: NodeJS.Signals | null }> {
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    // Unlike `exit`, this comes after the last message.
    child.once('close', (code, signal) => resolve({ code, signal }));
  });
}
