import { EventEmitter, once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { Subprocess, type Exit } from '../internal/subprocess.js';

/** A line of the server's log, as far as tests look at it. */
export interface LogLine {
  readonly kind: string;
  readonly msg: string;
  readonly [field: string]: string;
}

/**
 * A server in a child process, with its captured output. On Linux with `setpriv`, it is killed when this process ends.
 */
export class ServerProcess {
  readonly log: LogLine[] = [];
  readonly exit: Promise<Exit>;
  /** The lines of standard output that are not JSON log lines. */
  stdout = '';
  stderr = '';
  readonly #process: Subprocess;
  readonly #changed = new EventEmitter().setMaxListeners(0);
  #ended: Exit | undefined;

  /**
   * Runs the script `bin` with Node. `within` is an optional wrapper command, such as a shell, that is put before
   * Node's command line.
   */
  constructor(bin: string, args: readonly string[], within: readonly string[] = []) {
    const [command, ...rest] = [...within, process.execPath, bin, ...args];
    this.#process = new Subprocess(command!, rest, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#process.child.stderr!.on('data', (text: string) => (this.stderr += text));
    createInterface({ input: this.#process.child.stdout! }).on('line', (line) => {
      if (line.startsWith('{')) this.log.push(JSON.parse(line) as LogLine);
      else this.stdout += `${line}\n`;
      this.#changed.emit('change');
    });
    this.exit = this.#process.exit.then((exit) => {
      this.#ended = exit;
      this.#changed.emit('change');
      return exit;
    });
  }

  /** Returns the current and the peak resident memory of the process, in bytes. Works only on Linux. */
  async memory(): Promise<{ readonly now: number; readonly most: number }> {
    const text = await readFile(`/proc/${this.#process.pid}/status`, 'utf8');
    const of = (field: string): number => Number(new RegExp(`^${field}:\\s*(\\d+) kB`, 'm').exec(text)?.[1]) * 1024;
    return { now: of('VmRSS'), most: of('VmHWM') };
  }

  /** Waits for the first log line of this kind. Rejects if the process ends without logging one. */
  async logged(kind: string): Promise<LogLine> {
    for (;;) {
      const line = this.log.find((candidate) => candidate.kind === kind);
      if (line) return line;
      if (this.#ended) throw new Error(`ended before ${kind}: ${JSON.stringify(this.#ended)} ${this.stderr}`);
      await once(this.#changed, 'change');
    }
  }

  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<Exit> {
    void this.#process.kill(signal);
    return this.exit;
  }

  async close(): Promise<void> {
    await this.kill();
  }
}
