// The parent of a command that runs under a lock on Windows. It kills the command and its descendants when the channel to
// `synod` closes, which also happens however `synod` dies. If `synod` were the parent, Windows would kill only the command
// with it, and the descendants could no longer be found.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import type { StarterReport, StartRequest } from './group-starter.js';

export type TreeReport = Exclude<StarterReport, { readonly type: 'started' }>;

/** After this time, the command is killed without its descendants. */
const taskkillTimeoutMs = 5_000;

/** The report is lost if `synod` has died. */
function report(message: TreeReport): void {
  process.send!(message, () => {});
}

function reportFailure(error: unknown): void {
  report({ type: 'failed', code: (error as NodeJS.ErrnoException).code });
}

/**
 * The command's id must not have passed to another process. Windows keeps an id while a handle of its process is open,
 * and Node keeps one until the event `exit`. That event ends this process, and cannot come during a synchronous call.
 */
function killTree(child: ChildProcess): void {
  // The full path, because Windows would search the current directory first.
  const taskkill = join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', 'taskkill.exe');
  const args = ['/pid', String(child.pid), '/t', '/f'];
  spawnSync(taskkill, args, { stdio: 'ignore', windowsHide: true, timeout: taskkillTimeoutMs });
  child.kill('SIGKILL'); // in case taskkill is missing or has failed
}

function start({ command: [program, ...args], env }: StartRequest): void {
  // This process has no console, so Windows makes one for the command, whose empty window is hidden. The command is not
  // detached, so it ends if this process is killed.
  const child = spawn(program!, args, { stdio: 'inherit', env, windowsHide: true });
  child.on('error', reportFailure);
  if (child.pid === undefined) return;
  child.once('exit', (code) => process.exit(code ?? 1));
  process.once('disconnect', () => killTree(child));
}

// The listener stays, so that this process lives until `synod` has read a report of a failure and disconnects.
process.on('message', (request: StartRequest) => {
  if (!process.connected) return;
  try {
    start(request);
  } catch (error) {
    reportFailure(error);
  }
});
// The command is sent only now, because the lock may be lost while this process is loading.
report({ type: 'ready' });
