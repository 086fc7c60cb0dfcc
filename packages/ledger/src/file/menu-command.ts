import { isAccountName, whyNoNewName } from '../account-names.js';
import type { AccountId } from '../transfer.js';
import type { NodeId } from '@synod/kernel';
import type { CsvRecord } from './csv.js';
import { Names } from './names.js';
import { quote, type Problems } from './problems.js';
import { readLive, withoutZeroFraction, type SetRow } from './row.js';

/** A command of the menu that may stand in a transaction file. Each takes one argument, or two with `opens`. */
export interface MenuCommand {
  readonly name: string;
  readonly argument: 'server' | 'account' | 'server or account';
  /** Whether the command also accepts the argument `all`, which is then its default. */
  readonly all: boolean;
  /** Whether the command opens an account, whose name precedes the argument. Later rows may use that account. */
  readonly opens?: boolean;
}

/** A command as written in a file, its names resolved. */
export interface FileCommand {
  readonly line: number;
  /** The name of a `MenuCommand`, or `all` for the command of that name, which takes no argument. */
  readonly name: string;
  /**
   * The command's argument: a configured name, `all`, or `account:<name>` to tell an account from a server of the same
   * name. `OpenAccount` has two arguments: the new account and its home.
   */
  readonly args: readonly string[];
}

/** The commands of the interactive menu that are also allowed in a transaction file. */
export const menuCommands: readonly MenuCommand[] = [
  { name: 'PrintBalance', argument: 'account', all: true },
  { name: 'PrintLog', argument: 'server', all: true },
  { name: 'PrintDB', argument: 'server', all: true },
  { name: 'Performance', argument: 'server', all: true },
  { name: 'BalanceMap', argument: 'server or account', all: true },
  { name: 'CrashServer', argument: 'server', all: false },
  { name: 'RestartServer', argument: 'server', all: false },
  { name: 'Disconnect', argument: 'server', all: false },
  { name: 'Connect', argument: 'server', all: false },
  { name: 'OpenAccount', argument: 'server', all: false, opens: true },
];

/** Recognises and checks the command rows of one file. */
export class CommandReader {
  readonly #commands: ReadonlyMap<string, MenuCommand>;
  readonly #known: string;
  readonly #names: Readonly<Record<MenuCommand['argument'], Names>>;

  constructor(commands: readonly MenuCommand[], servers: Names, accounts: Names, all: Iterable<NodeId | AccountId>) {
    this.#commands = new Map(commands.map((command) => [command.name.toLowerCase(), command]));
    this.#known = commands.map(({ name }) => name).join(', ');
    this.#names = { server: servers, account: accounts, 'server or account': new Names('server or account', all) };
  }

  /** Whether a cell begins with the name of a command. */
  isCommand(cell: string): boolean {
    const word = /^[a-z]\w*/i.exec(cell)?.[0] ?? '';
    return this.#commands.has(word.toLowerCase()) || isNextIteration(word);
  }

  /**
   * Whether a row is the command `all`. The word must stand alone, because a title or a name may also begin with it.
   */
  isAll({ cells }: CsvRecord): boolean {
    if (!cells.some((cell) => /^\s*all\s*$/i.test(cell))) return false;
    const { word, written } = split(cells);
    return word.toLowerCase() === 'all' && written.length === 0;
  }

  /**
   * Whether to read a row as a command. That includes an unknown word in the first cell with at most one argument and
   * no brackets, which cannot be a transfer, and is best reported as an unknown command.
   */
  recognises(record: CsvRecord): boolean {
    const { cells } = record;
    const { word, written } = split(cells);
    if (this.isCommand(word) || this.isAll(record)) return true;
    return word !== '' && /^\s*\D/.test(cells[0]!) && written.length <= 1 && !/[([]/.test(cells.join());
  }

  /**
   * Reads the set number and the live servers that stand beside a command. Returns undefined if the row has neither.
   */
  besides({ line, cells }: CsvRecord, problems: Problems): SetRow | undefined {
    const { number: set, live } = split(cells);
    if (set === '' && live.length === 0) return undefined;
    return { line, set, transfers: [], live: readLive(live.join(), line, problems) };
  }

  /**
   * Parses a command such as `PrintLog`, `PrintLog S1` or `PrintLog,S1`. If the command is invalid, adds the reason to
   * `problems` and returns undefined.
   */
  read(record: CsvRecord, problems: Problems): FileCommand | undefined {
    const { line, cells } = record;
    if (this.isAll(record)) return { line, name: 'all', args: [] };
    const { word, written } = split(cells);
    if (isNextIteration(word)) {
      problems.add(line, 'NextIteration is not allowed in a file: the next set starts automatically');
      return undefined;
    }
    const command = this.#commands.get(word.toLowerCase());
    if (!command) {
      problems.add(line, `unknown menu command ${quote(word)}: there are ${this.#known}`);
      return undefined;
    }
    if (command.opens) return this.#opening(command, written, line, problems);
    const argument = this.#argument(command, written, line, problems);
    return argument === undefined ? undefined : { line, name: command.name, args: [argument] };
  }

  /** Reads `OpenAccount cy S2` or `OpenAccount,cy,S2`. */
  #opening(
    { name }: MenuCommand,
    written: readonly string[],
    line: number,
    problems: Problems,
  ): FileCommand | undefined {
    const words = written.length === 1 ? written[0]!.split(/\s+(?=\S+$)/) : written;
    const [asked = '', server = ''] = words;
    if (words.length !== 2 || !isAccountName(asked) || /[,()[\]"]/.test(asked)) {
      problems.add(line, `${name} takes the name of a new account and its home, as in ${name} cy S2`);
      return undefined;
    }
    const existing = this.#names.account.inAnyForm(asked);
    const problem = existing === undefined ? whyNoNewName(asked) : undefined;
    if (problem) {
      problems.add(line, `${quote(asked)} is not a name for an account (${problem})`);
      return undefined;
    }
    const account = existing ?? asked;
    this.#names.account.add(account);
    this.#names['server or account'].add(account);
    const home = this.#names.server.resolve(server, line, problems);
    return home === undefined ? undefined : { line, name, args: [account, home] };
  }

  #argument(command: MenuCommand, written: readonly string[], line: number, problems: Problems): string | undefined {
    const [argument = command.all ? 'all' : '', ...tooMany] = written;
    if (argument === '' || tooMany.length > 0) {
      const choice = command.all ? `one ${command.argument} or all` : `one ${command.argument}`;
      problems.add(line, `${command.name} takes ${choice}, not ${written.length} arguments`);
      return undefined;
    }
    if (command.all && argument.toLowerCase() === 'all') return 'all';
    if (command.argument === 'server or account' && /^account:/i.test(argument)) {
      const account = this.#names.account.resolve(argument.slice('account:'.length).trim(), line, problems);
      return account === undefined ? undefined : `account:${account}`;
    }
    return this.#names[command.argument].resolve(argument, line, problems);
  }
}

/**
 * Splits a command row into the command's `word` and its arguments (`written`). `word` is empty unless the command
 * begins with a letter. Any row may repeat its set's `number` and `live` servers, which are returned separately.
 */
function split(cells: readonly string[]): { word: string; written: string[]; number: string; live: string[] } {
  const filled = cells.map((cell) => cell.trim()).filter((cell) => cell !== '');
  const number = /^\d+$/.test(withoutZeroFraction(filled[0] ?? '')) ? withoutZeroFraction(filled.shift()!) : '';
  const list = filled.at(-1)?.endsWith(']') ? filled.findIndex((cell) => cell.startsWith('[')) : -1;
  const live = list > 0 ? filled.splice(list) : [];
  const [first = '', ...more] = filled;
  const [, word = '', rest = ''] = /^([a-z]\w*)\s*(.*)$/is.exec(first) ?? [];
  return { word, written: rest === '' ? more : [rest, ...more], number, live };
}

function isNextIteration(word: string): boolean {
  return word.toLowerCase() === 'nextiteration';
}
