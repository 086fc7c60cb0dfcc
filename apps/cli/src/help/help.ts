// Extends Commander's help with an introduction, examples, and `help` for nested commands.
import { Help, type Command } from 'commander';
import { examples, type Example } from './examples.js';

const lineWidth = 80;
const continuation = ' \\';

/** The first lines of `synod --help`. */
export const introduction: string = [
  'Synod is consensus that you can embed, run and watch. It has three parts:',
  '  the bank    a ledger of accounts, whose servers agree on transfers by Paxos',
  '  the tokens  values in registers that a majority keeps, without a leader',
  "  the store   a key-value store with locks and jobs that speaks etcd's protocol",
].join('\n');

/** Commander's help for a command, followed by the command's examples. */
export function helpWithExamples(command: Command, helper: Help): string {
  const help = Help.prototype.formatHelp.call(helper, command, helper);
  const ownExamples = examples[fullNameOf(command)];
  if (!ownExamples) return help;
  return [help, 'Examples:', ...ownExamples.flatMap(linesOf), ''].join('\n');
}

/** Rewrites `help token write` to `token write --help`, because Commander reads only one word after `help`. */
export function withNestedHelp(program: Command, args: readonly string[]): readonly string[] {
  if (args[0] !== 'help') return args;
  const path: string[] = [];
  let command = program;
  for (const word of args.slice(1)) {
    const subcommand = command.commands.find((one) => one.name() === word);
    if (!subcommand) break;
    path.push(word);
    command = subcommand;
  }
  return path.length > 1 ? [...path, '--help'] : args;
}

/** For example `synod token write`. */
function fullNameOf(command: Command): string {
  return command.parent ? `${fullNameOf(command.parent)} ${command.name()}` : command.name();
}

/** A line that is too long continues before its last flag, after a backslash, so that it can still be pasted. */
function linesOf({ purpose, line }: Example): string[] {
  const comment = `  # ${purpose}`;
  const indented = `  ${line}`;
  if (indented.length <= lineWidth) return [comment, indented];
  const breakAt = indented.lastIndexOf(' --');
  return [comment, indented.slice(0, breakAt) + continuation, `   ${indented.slice(breakAt)}`];
}
