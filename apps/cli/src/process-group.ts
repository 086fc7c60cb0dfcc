import { spawn, type ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { writeErr } from './commands/write-out.js';
import type { StarterReport, StartRequest } from './group-starter.js';
import {
  forwardedSignals,
  reportStartFailure,
  stopSignals,
  type LockedCommand,
  type Patience,
} from './locked-command.js';
import { signalExitCode } from './own-signal.js';

const pollMs = 10;
/** Reads the id of a group, and kills that group when its input ends, which happens however this process dies. */
const watchdogScript = 'read -r group || exit; read -r _; kill -s KILL -- "-$group"';
/** The compiled file, also when a test runs this one from its source. */
const starterPath = fileURLToPath(new URL('../dist/group-starter.js', import.meta.url));

/** A command and the processes that it starts, in a group that does not outlive this process. */
export class ProcessGroup implements LockedCommand {
  readonly #request: StartRequest;
  /** Undefined until the command has started, and once the group has ended, because the id may be reused. */
  #id: number | undefined;
  /** The signals that came before the id was known. */
  readonly #earlySignals: NodeJS.Signals[] = [];
  #askedToStopAt = -Infinity;

  constructor(command: readonly string[], env: NodeJS.ProcessEnv) {
    this.#request = { command, env };
  }

  /** Passes a signal on to all processes of the group. */
  forward(signal: NodeJS.Signals): void {
    if (stopSignals.includes(signal)) this.#askedToStopAt = performance.now();
    if (this.#id === undefined) this.#earlySignals.push(signal);
    else this.#signal(signal);
  }

  /**
   * Runs the command until it exits or `stop` fires. Whatever is left of the group then gets SIGTERM, and later SIGKILL.
   * Resolves to the exit code that a shell would report.
   */
  async run(stop: AbortSignal, patience: Patience): Promise<number> {
    // Ctrl-Z would suspend only this process, and leave the command without supervision.
    const ignore = (): void => {};
    process.on('SIGTSTP', ignore).on('SIGWINCH', this.#signal);
    const watchdog = startWatchdog();
    try {
      const starter = spawn(process.execPath, [starterPath, ...forwardedSignals], {
        detached: true,
        stdio: ['inherit', 'inherit', 'inherit', watchdog.pid === undefined ? 'pipe' : watchdog.stdin, 'ipc'],
        // Preloaded modules and a debugger's port are meant for the command.
        env: { ...process.env, NODE_OPTIONS: undefined },
      });
      const exitCode = new Promise<number>((resolve) => {
        starter.once('close', (code, signal) => resolve(code ?? signalExitCode(signal!)));
      });
      const failureCode = await Promise.race([this.#start(starter, stop), exitCode]);
      if (failureCode !== undefined) return failureCode;
      if (!stop.aborted)
        await Promise.race([exitCode, new Promise((resolve) => stop.addEventListener('abort', resolve))]);
      await this.#waitForCleanUp(stop, patience);
      await this.#end(patience);
      return exitCode;
    } finally {
      watchdog.kill('SIGKILL');
      process.off('SIGTSTP', ignore).off('SIGWINCH', this.#signal);
    }
  }

  /** Resolves when the command runs, or to an exit code if it cannot be run. */
  #start(starter: ChildProcess, stop: AbortSignal): Promise<number | undefined> {
    return new Promise((resolve) => {
      const fail = ({ code }: { readonly code?: string | undefined }): void => {
        resolve(reportStartFailure(this.#request.command, code));
      };
      starter.on('error', (error: NodeJS.ErrnoException) => fail(error));
      starter.on('message', (report: StarterReport) => {
        switch (report.type) {
          case 'ready':
            // The lock may have been lost while the starter was loading.
            if (stop.aborted) starter.kill('SIGKILL');
            else starter.send(this.#request);
            return;
          case 'started':
            this.#id = report.group;
            for (const signal of this.#earlySignals) this.#signal(signal);
            return resolve(undefined);
          case 'failed':
            return fail(report);
        }
      });
    });
  }

  /** A wrapper such as a shell script dies of a signal at once, while the job that it has started is still cleaning up. */
  async #waitForCleanUp(stop: AbortSignal, { cleanUpMs }: Patience): Promise<void> {
    const deadline = this.#askedToStopAt + cleanUpMs;
    if (performance.now() >= deadline) return;
    while (this.#signal(0) && !stop.aborted) {
      if (performance.now() >= deadline) {
        writeErr(
          `synod: ending the processes that have not stopped within ${cleanUpMs / 1000} s; a longer --ttl gives them more time\n`,
        );
        return;
      }
      await sleep(pollMs);
    }
  }

  async #end({ graceMs }: Patience): Promise<void> {
    const deadline = performance.now() + graceMs;
    this.#signal('SIGTERM');
    while (this.#signal(0) && performance.now() < deadline) await sleep(pollMs);
    this.#signal('SIGKILL');
    this.#id = undefined;
  }

  /** Returns whether any process got the signal. */
  readonly #signal = (signal: NodeJS.Signals | 0): boolean => {
    try {
      return this.#id !== undefined && process.kill(-this.#id, signal);
    } catch {
      return false;
    }
  };
}

function startWatchdog(): ChildProcess {
  const watchdog = spawn('/bin/sh', ['-c', watchdogScript], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
  watchdog.on('error', ({ message }) => writeErr(`synod: the command will run on if synod is killed: ${message}\n`));
  watchdog.stdin?.on('error', () => {});
  return watchdog;
}
