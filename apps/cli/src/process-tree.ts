import { spawn, type ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { isatty } from 'node:tty';
import { fileURLToPath } from 'node:url';
import type { StartRequest } from './group-starter.js';
import { reportStartFailure, stopSignals, type LockedCommand } from './locked-command.js';
import { signalExitCode } from './own-signal.js';
import type { TreeReport } from './tree-starter.js';

/** The compiled file, also when a test runs this one from its source. */
const starterPath = fileURLToPath(new URL('../dist/tree-starter.js', import.meta.url));

/**
 * A command and its descendants on Windows, which has no process groups and cannot ask a process to stop. The command's
 * parent is tree-starter.ts, which kills the tree when its channel to this process closes. So a lost lock, Ctrl-C and
 * the death of this process all end the command in the same way.
 */
export class ProcessTree implements LockedCommand {
  readonly #request: StartRequest;
  #starter: ChildProcess | undefined;
  /** The exit code to report in place of the starter's, after a signal or a failed start. */
  #ownExitCode: number | undefined;

  constructor(command: readonly string[], env: NodeJS.ProcessEnv) {
    this.#request = { command, env };
  }

  /** Kills the tree at a signal to stop. Windows has no other signals. */
  forward(signal: NodeJS.Signals): void {
    if (!stopSignals.includes(signal)) return;
    this.#ownExitCode ??= signalExitCode(signal);
    this.#end();
  }

  async run(stop: AbortSignal): Promise<number> {
    const starter = spawnStarter();
    this.#starter = starter;
    starter.on('message', (report: TreeReport) => {
      if (report.type === 'failed') {
        this.#ownExitCode = reportStartFailure(this.#request.command, report.code);
        this.#end();
      } else if (starter.connected) {
        starter.send(this.#request, () => {}); // if the starter has died, its exit code says so
      }
    });
    stop.addEventListener('abort', () => this.#end());
    const disconnectTerminal = connectTerminal(starter);
    const exitCode = await new Promise<number>((resolve) => {
      starter.on('error', ({ code }: NodeJS.ErrnoException) =>
        resolve(reportStartFailure(this.#request.command, code)),
      );
      // Not `close`, which would also wait for an orphan that has inherited a pipe.
      starter.once('exit', (code, signal) => resolve(code ?? signalExitCode(signal!)));
    });
    disconnectTerminal();
    return this.#ownExitCode ?? exitCode;
  }

  #end(): void {
    if (this.#starter?.connected) this.#starter.disconnect();
  }
}

/**
 * The starter is detached, because Windows would otherwise kill it together with this process. A detached process cannot
 * use this one's console, so it gets a pipe for each standard stream that is a terminal.
 */
function spawnStarter(): ChildProcess {
  const streams = [0, 1, 2].map((descriptor) => (isatty(descriptor) ? 'pipe' : 'inherit'));
  return spawn(process.execPath, [starterPath], {
    detached: true,
    stdio: [...streams, 'ipc'],
    // Preloaded modules and a debugger's port are meant for the command.
    env: { ...process.env, NODE_OPTIONS: undefined },
  });
}

/** Copies between the terminal and the starter's pipes. After the returned function, they no longer keep this process alive. */
function connectTerminal({ stdin, stdout, stderr }: ChildProcess): () => void {
  if (stdin) {
    stdin.on('error', () => {}); // the command need not read its input
    process.stdin.pipe(stdin);
  }
  stdout?.pipe(process.stdout);
  stderr?.pipe(process.stderr);
  return () => {
    if (stdin) process.stdin.unpipe(stdin);
    // These stay open, because the command's last output may not have been copied yet.
    (stdout as Socket | null)?.unref();
    (stderr as Socket | null)?.unref();
  };
}
