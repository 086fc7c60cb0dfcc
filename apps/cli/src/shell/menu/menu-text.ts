import { usage, type Command } from './command.js';
import { commands } from './commands.js';
import { moneyCommands } from './money-commands.js';
import { runs, type KnownNames } from './known-names.js';

/** The menu as it is printed: the numbered commands, and those for money and registers, that can be used here. */
export function menuLines(names: KnownNames): string[] {
  return available(names)
    .filter((row) => row.number !== undefined || row.of === 'registers' || moneyCommands.includes(row))
    .map(({ number, ...command }) => `${number === undefined ? '  ' : `${number}.`} ${usage(command)}`);
}

/** Every command that can be used here, with its summary, for `help`. */
export function helpLines(names: KnownNames): string[] {
  const rows = available(names).map((command) => [usage(command), command.summary] as const);
  rows.push(['help', 'this list'], ['quit', 'stop all servers and quit']);
  const width = Math.max(...rows.map(([left]) => left.length));
  const lines = rows.map(([left, right]) => `  ${left.padEnd(width)}  ${right}`);
  lines.push('  Enter a command by number or name (case-insensitive). Add --json to print its result as JSON.');
  if (names.ledger) {
    lines.push('  BalanceMap also takes an account (account:S1 if a server has the same name) or all.');
  }
  if (names.registers) lines.push('  Put token names that contain spaces or commas in double quotes.');
  return lines;
}

function available(names: KnownNames): readonly Command[] {
  return commands.filter((command) => runs(command.of, names));
}
