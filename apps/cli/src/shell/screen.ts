import { escapeControls } from '@synod/kernel';
import { OutputLog } from './output-log.js';
import { writeOut } from '../commands/write-out.js';

/** Where everything goes that a person is shown: the terminal, and the output log of this run. */
export class Screen {
  readonly #log: OutputLog;
  readonly #toStderr: boolean;
  #hasProgress = false;

  /** `toStderr`: stdout belongs to JSON. `directory`: of the output log. */
  constructor(directory: string, { toStderr }: { toStderr: boolean }) {
    this.#toStderr = toStderr;
    this.#log = new OutputLog(directory);
  }

  /** Of the output log, for people; `none` if there is none. */
  get path(): string {
    return this.#log.path;
  }

  print(...lines: readonly string[]): void {
    const text = lines.map((line) => `${line}\n`).join('');
    this.progress('');
    (this.#toStderr ? process.stderr : process.stdout).write(escapeControls(text));
    this.#log.write(text);
  }

  /** Lines for the output log alone: the terminal shows them in its own way. */
  log(...lines: readonly string[]): void {
    this.#log.write(lines.map((line) => `${line}\n`).join(''));
  }

  /** A line of input. A terminal shows it already; where it is piped in, it is shown like on one. */
  typed(line: string, isTerminal: boolean): void {
    const text = `> ${line}\n`;
    if (!isTerminal) process.stdout.write(escapeControls(text));
    this.#log.write(text);
  }

  /** The result that other programs read: stdout, and the log. Rejects with the system's error if it was not taken. */
  async result(text: string): Promise<void> {
    this.#log.writeVerbatim(escapeControls(`${text}\n`));
    await writeOut(`${text}\n`);
  }

  /** A line that is overwritten by whatever comes next; only on a terminal that can do that, never in the log. */
  progress(text: string): void {
    const stream = this.#toStderr ? process.stderr : process.stdout;
    if (!stream.isTTY || process.env['TERM'] === 'dumb' || (text === '' && !this.#hasProgress)) return;
    stream.write(`\r\u001b[K${escapeControls(text)}`);
    this.#hasProgress = text !== '';
  }

  close(): void {
    this.progress('');
    this.#log.close();
  }
}
