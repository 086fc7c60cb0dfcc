import { escapeControls } from '@synod/kernel';
import { OutputLog } from './output-log.js';
import { writeErr, writeOut } from '../commands/write-out.js';

/** Writes user-facing output to the terminal and to the output log of this run. */
export class Screen {
  readonly #log: OutputLog;
  readonly #toStderr: boolean;
  #hasProgress = false;

  /** `directory` is where the output log goes. Set `toStderr` if stdout is reserved for JSON. */
  constructor(directory: string, { toStderr }: { toStderr: boolean }) {
    this.#toStderr = toStderr;
    this.#log = new OutputLog(directory);
  }

  /** The path of the output log; `none` if there is none. */
  get path(): string {
    return this.#log.path;
  }

  print(...lines: readonly string[]): void {
    const text = lines.map((line) => `${line}\n`).join('');
    this.progress('');
    (this.#toStderr ? process.stderr : process.stdout).write(escapeControls(text));
    this.#log.write(text);
  }

  /** Writes only to the output log, for lines that the terminal UI shows itself. */
  log(...lines: readonly string[]): void {
    this.#log.write(lines.map((line) => `${line}\n`).join(''));
  }

  /** Logs a line of input, and echoes it unless a terminal has done so. */
  typed(line: string, isTerminal: boolean): void {
    const text = `> ${line}\n`;
    if (!isTerminal) process.stdout.write(escapeControls(text));
    this.#log.write(text);
  }

  /** Writes a machine-readable result to stdout and the log. Rejects with the system's error if stdout fails. */
  async result(text: string): Promise<void> {
    this.#log.writeVerbatim(escapeControls(`${text}\n`));
    await writeOut(`${text}\n`);
  }

  /** Shows a line that the next output overwrites. Only on a terminal that supports it, and never in the log. */
  progress(text: string): void {
    const stream = this.#toStderr ? process.stderr : process.stdout;
    if (!this.#canOverwrite || (text === '' && !this.#hasProgress)) return;
    stream.write(`\r\u001b[K${escapeControls(text)}`);
    this.#hasProgress = text !== '';
  }

  /** @internal Says what a command waits for: as `progress` if possible, and otherwise on stderr. */
  waiting(text: string): void {
    if (this.#canOverwrite) this.progress(text);
    else writeErr(`${text}\n`);
  }

  get #canOverwrite(): boolean {
    const stream = this.#toStderr ? process.stderr : process.stdout;
    return stream.isTTY && process.env['TERM'] !== 'dumb';
  }

  close(): void {
    this.progress('');
    this.#log.close();
  }
}
