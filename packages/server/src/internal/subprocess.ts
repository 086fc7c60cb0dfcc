import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { SynodError } from '@synod/kernel';

/** How long `stop` waits for a process to end by itself. */
const gracefulStopMs = 5000;

/** How a process ended. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * A child process of `@synod/lab`, a test or a tool. On Linux with `setpriv`, the kernel kills it when this process
 * ends, however that happens. Elsewhere the caller must stop it.
 */
export class Subprocess {
  /** Node's handle of the process, for access to its streams and IPC messages. */
  readonly child: ChildProcess;
  /** Resolves when the process has ended and all its output is read, or when it could not be started. */
  readonly exit: Promise<Exit>;
  /** Resolves with the reason if the process ends without a call of `kill` or `stop`. */
  readonly ended: Promise<string>;
  /** The last part of the process's standard error, or the reason why it could not be started. */
  #stderr = '';
  #isEnding = false;

  /** Starts the process. By default, its stdin and stdout are ignored. */
  constructor(command: string, args: readonly string[], options: SpawnOptions = {}) {
    const [program, ...rest] = [...dieWithParent(), command, ...args];
    this.child = spawn(program!, rest, { stdio: ['ignore', 'ignore', 'pipe'], ...options });
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-2000);
    });
    this.exit = new Promise((resolve) => {
      this.child.once('close', (code, signal) => resolve({ code, signal }));
      this.child.on('error', (error) => {
        this.#stderr += error.message;
        resolve({ code: null, signal: null });
      });
    });
    this.ended = new Promise((resolve) => {
      void this.exit.then((exit) => {
        // A killed process had no time to write a reason, so its stderr is about something else.
        const reason = exit.signal === 'SIGKILL' ? undefined : reasonIn(this.#stderr);
        if (!this.#isEnding) resolve(reason ?? describeExit(exit));
      });
    });
  }

  /** The process's exit code. Undefined while it runs, and if a signal ended it. */
  get exitCode(): number | undefined {
    return this.child.exitCode ?? undefined;
  }

  /** The process id. Undefined if the process could not be started. */
  get pid(): number | undefined {
    return this.child.pid;
  }

  /** Awaits `work`. Rejects with the end of stderr if the process ends first. */
  whileRunning<T>(work: Promise<T>): Promise<T> {
    const failure = this.exit.then((exit) => {
      throw new Error(`${this.child.spawnargs.join(' ')} ended with ${describeExit(exit)}: ${this.#stderr}`);
    });
    return Promise.race([work, failure]);
  }

  /** Sends a signal, and waits for the process to end. */
  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<Exit> {
    this.#isEnding = true;
    this.child.kill(signal);
    return this.exit;
  }

  /** Suspends the process with SIGSTOP. Its connections stay open. */
  pause(): void {
    if (process.platform === 'win32') {
      throw new SynodError('invalid_argument', 'cannot pause a server: Windows has no SIGSTOP');
    }
    this.child.kill('SIGSTOP');
  }

  /** Continues a paused process. */
  resume(): void {
    // Windows has no such signal, and Node throws there.
    if (process.platform !== 'win32') this.child.kill('SIGCONT');
  }

  /** Sends SIGTERM, and SIGKILL if the process has not ended after `gracefulStopMs`. Resolves once it has ended. */
  async stop(): Promise<void> {
    const exit = this.kill('SIGTERM');
    this.resume(); // a paused process cannot handle the signal
    const timer = setTimeout(() => this.child.kill('SIGKILL'), gracefulStopMs);
    await exit;
    clearTimeout(timer);
  }
}

function describeExit({ code, signal }: Exit): string {
  return signal ? `signal ${signal}` : `exit code ${code}`;
}

function dieWithParent(): string[] {
  const setpriv = findProgram('setpriv') ?? findProgram('setpriv', '/usr/bin');
  return process.platform === 'linux' && setpriv ? [setpriv, '--pdeathsig', 'KILL', '--'] : [];
}

/** Returns the file of a program, or undefined if it is not installed. */
export function findProgram(name: string, path: string = process.env['PATH'] ?? ''): string | undefined {
  const candidates = path.split(delimiter).map((directory) => join(directory, name));
  return candidates.find((file) => {
    try {
      accessSync(file, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/**
 * Picks the line of stderr that best explains why a process ended: the first that begins with a name such as
 * `TypeError`, or else the last one that is not blank.
 */
export function reasonIn(stderr: string): string | undefined {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '');
  return lines.find((line) => /^\w*Error\b/.test(line)) ?? lines.at(-1);
}
