import type { Command } from 'commander';
import { SynodError, withLongFlags } from '@synod/kernel';

/**
 * Rewrites a command line in the token manager's style to the usual one: flags with one dash get two, and an operation
 * given as a flag becomes the subcommand (`token -id 1 -read` is `token read --id 1`). Throws `SynodError`
 * `invalid_argument` if several operations are given.
 */
export function usualArguments(program: Command, args: readonly string[]): readonly string[] {
  const [name, ...rest] = args;
  const command = program.commands.find((one) => one.name() === name);
  if (!command) return args;
  const flags = [command, ...command.commands].flatMap(({ options }) => options);
  const operations: number[] = [];
  const operationAt = (index: number) => rest[index]!.replace(/^--?/, '');
  const visit = (index: number) => {
    const isOperation = command.commands.some((one) => one.name() === operationAt(index));
    if (isOperation && rest[index]!.startsWith('-')) operations.push(index);
  };
  const long = withLongFlags(rest, [...flags, { long: '--help', required: false }], { visit });
  if (operations.length > 1) {
    const given = operations.map((index) => rest[index]).join(' and ');
    throw new SynodError('invalid_argument', `${given}: give one operation at a time`);
  }
  return [command.name(), ...operations.map(operationAt), ...long.filter((_, index) => index !== operations[0])];
}
