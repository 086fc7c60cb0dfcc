import { escapeControls } from '@synod/kernel';
import type { CommandOutcome, CommandRow, Commands } from '@synod/tui';
import { usage, type Command } from '../menu/command.js';
import type { SearchControl } from '../menu/search-control.js';
import type { Interpreter, PrintLines } from '../menu/interpreter.js';
import { choicesFor } from '../menu/known-names.js';
import type { Screen } from '../screen.js';

/** Adapts the menu commands to the terminal UI. Commands and their results also go to the output log. */
export class TerminalCommands implements Commands {
  readonly #interpreter: Interpreter;
  readonly #screen: Screen;

  constructor(interpreter: Interpreter, screen: Screen) {
    this.#interpreter = interpreter;
    this.#screen = screen;
  }

  get rows(): readonly CommandRow[] {
    return this.#interpreter.commands.map((command) => this.#row(command));
  }

  check(line: string): { readonly ok: boolean; readonly text: string } {
    return this.#interpreter.forecast(line);
  }

  isUntimely(line: string): boolean {
    return this.#interpreter.isUntimely(line);
  }

  async run(line: string, search?: SearchControl): Promise<CommandOutcome> {
    const output: (readonly string[])[] = [];
    let read: CommandOutcome['read'];
    let request: CommandOutcome['request'];
    const control: SearchControl | undefined = search && {
      ...search,
      onRead: (result) => (read = result),
      onRequest: (latest) => (request = latest),
    };
    const failed = await this.#take(line, (lines) => output.push(lines), control);
    const lines = output.flat().map(escapeControls);
    // Log in one write, so that the output of concurrent commands does not interleave.
    this.#screen.log([`> ${line}`, ...lines].join('\n'));
    return { failed, lines, read, request };
  }

  async #take(line: string, print: PrintLines, search: SearchControl | undefined): Promise<boolean> {
    try {
      return (await this.#interpreter.take(line, print, search)) === 'failed';
    } catch (error) {
      // Commands that are in flight when the servers stop end here.
      print([String(error)]);
      return true;
    }
  }

  #row(command: Command): CommandRow {
    const { number, name, summary, arguments: expected } = command;
    return {
      number,
      name,
      usage: usage(command),
      summary,
      unavailable: this.#interpreter.whyUnavailable(command),
      choices: (at) => {
        const argument = expected[at];
        if (!argument) return [];
        const names = choicesFor(argument.kind, this.#interpreter.names);
        return argument.all ? [...names, 'all'] : names;
      },
    };
  }
}
