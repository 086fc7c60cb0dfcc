import { compareNatural, type NodeId } from '@synod/kernel';
import type { Transfer } from '../transfer.js';
import type { FileCommand } from './menu-command.js';
import type { Names } from './names.js';
import { quote, type Problems } from './problems.js';
import { withoutZeroFraction, type SetRow, type WrittenTransfer } from './row.js';

const maxAmount = 2n ** 64n - 1n;

/** A transfer of a file; its `id` is `<set>-<position in the set>`. */
export interface FileTransfer extends Transfer {
  /** The line of the file on which the transfer is written, from 1. */
  readonly line: number;
}

export interface TransactionSet {
  /** The set number as the set's first row spells it, such as `1` or `01`, without a trailing `.0` or `.00`. */
  readonly set: string;
  /** The servers that are live during this set, sorted by name and without duplicates. */
  readonly live: readonly NodeId[];
  /** The set's transfers in file order. Empty if the set only names its live servers. */
  readonly transfers: readonly FileTransfer[];
  /** The menu commands to run, in order, after the set's transfers. */
  readonly commands: readonly FileCommand[];
}

interface OpenSet {
  readonly number: string;
  readonly set: string;
  /**
   * The set's live servers. Undefined if the list is missing or invalid, which has been reported at the set's first
   * row.
   */
  readonly live: readonly NodeId[] | undefined;
  readonly transfers: FileTransfer[];
  readonly commands: FileCommand[];
}

/** Groups rows into sets, resolves their names and amounts, and checks that the rows of each set agree. */
export class SetReader {
  readonly #servers: Names;
  readonly #accounts: Names;
  readonly #problems: Problems;
  readonly #sets: OpenSet[] = [];
  readonly #seen = new Set<string>();

  constructor(servers: Names, accounts: Names, problems: Problems) {
    this.#servers = servers;
    this.#accounts = accounts;
    this.#problems = problems;
  }

  takeRow(row: SetRow): void {
    const set = this.#setOf(row);
    for (const written of row.transfers) {
      const transfer = this.#transfer(written);
      if (transfer) set.transfers.push({ id: `${set.set}-${set.transfers.length + 1}`, ...transfer });
    }
  }

  /** Adds a command to the current set. `command` is undefined if it was invalid, which has been reported already. */
  takeCommand(line: number, command: FileCommand | undefined): void {
    const set = this.#sets.at(-1);
    if (!set) this.#problems.add(line, 'a menu command before the first set: commands follow the set they belong to');
    else if (command) set.commands.push(command);
  }

  /** Returns the sets that were read. They are valid only if no problem was reported. */
  finish(): TransactionSet[] {
    return this.#sets.map(({ set, live = [], transfers, commands }) => ({ set, live, transfers, commands }));
  }

  #setOf(row: SetRow): OpenSet {
    const current = this.#sets.at(-1);
    const number = row.set.replace(/^0+(?=\d)/, '');
    if (current && (row.set === '' || number === current.number)) {
      this.#checkSameLive(row, current);
      return current;
    }
    if (row.set === '') {
      this.#problems.add(
        row.line,
        'no set number: the first row begins with one, as in 1,"(S1, S3, 45)","[S1, S2, S3]"',
      );
    } else if (this.#seen.has(number)) {
      this.#problems.add(
        row.line,
        `set ${quote(row.set)} appears again after another set: keep the rows of a set together`,
      );
    } else if (row.live === undefined) {
      this.#problems.add(
        row.line,
        `set ${quote(row.set)} has no live list: end its first row with one, as in "[S1, S2, S3]"`,
      );
    }
    this.#seen.add(number);
    const opened = { number, set: row.set, live: this.#live(row), transfers: [], commands: [] };
    this.#sets.push(opened);
    return opened;
  }

  #checkSameLive(row: SetRow, { set, live: before }: OpenSet): void {
    const live = this.#live(row);
    if (!live || !before || live.join() === before.join()) return;
    this.#problems.add(
      row.line,
      `the live list changes inside set ${quote(set)}, from [${before.join(', ')}] to [${live.join(', ')}]: begin a new set`,
    );
  }

  /** Resolves a row's live servers, and drops duplicates. Returns undefined if the list is missing or invalid. */
  #live(row: SetRow): NodeId[] | undefined {
    if (!row.live) return undefined;
    if (row.live.length === 0) {
      this.#problems.add(row.line, 'the live list is empty: name at least one server');
      return undefined;
    }
    const live = new Set<NodeId>();
    let complete = true;
    for (const written of row.live) {
      const server = this.#servers.resolve(written, row.line, this.#problems);
      if (server === undefined) complete = false;
      else live.add(server);
    }
    return complete ? [...live].sort(compareNatural) : undefined;
  }

  #transfer({ line, from, to, amount }: WrittenTransfer): Omit<FileTransfer, 'id'> | undefined {
    const sender = this.#accounts.resolve(from, line, this.#problems);
    const receiver = this.#accounts.resolve(to, line, this.#problems);
    const units = this.#amount(amount, line);
    if (sender === undefined || receiver === undefined || units === undefined) return undefined;
    if (sender === receiver) {
      this.#problems.add(line, `${sender} transfers to itself: name two different accounts`);
      return undefined;
    }
    return { from: sender, to: receiver, amount: units, line };
  }

  #amount(written: string, line: number): bigint | undefined {
    const digits = /^0*([1-9]\d{0,19})$/.exec(withoutZeroFraction(written))?.[1];
    const amount = digits === undefined ? 0n : BigInt(digits);
    if (amount > 0n && amount <= maxAmount) return amount;
    this.#problems.add(line, `amount ${quote(written)} is not a positive whole number: write 1 to ${maxAmount}`);
    return undefined;
  }
}
