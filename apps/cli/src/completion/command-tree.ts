// Reads from Commander what a shell can complete. The script of each shell is written from this tree.
import { Command, Help, type Argument, type Option } from 'commander';
import { commandGroups } from '../commands/command-groups.js';
import { addTlsFlags } from '../commands/tls-flags.js';

/** The kind of value that an argument or a flag takes. Completion offers nothing for `text`. */
export type Value =
  | { readonly kind: 'choice'; readonly choices: readonly string[] }
  | { readonly kind: 'file' | 'directory' | 'text' };

export interface Flag {
  /** With its dashes. */
  readonly name: string;
  readonly description: string;
  /** Undefined if the flag takes no value. */
  readonly value: Value | undefined;
}

/** A positional argument. */
export interface Operand {
  readonly name: string;
  readonly value: Value;
  /** Whether it takes all remaining words. */
  readonly isVariadic: boolean;
}

export interface CommandNode {
  readonly name: string;
  readonly description: string;
  readonly flags: readonly Flag[];
  readonly operands: readonly Operand[];
  readonly subcommands: readonly CommandNode[];
}

export interface ListedCommand extends CommandNode {
  /** For example `synod token write`. */
  readonly fullName: string;
}

// Commander does not know which values are paths, so their placeholders decide, as in `--config <file>`.
const directoryPlaceholders: readonly string[] = ['dir', 'directory'];
const filePlaceholders: readonly string[] = [
  'cluster.yaml',
  'command...',
  'dir...', // `recover` also takes backup files
  'file',
  'history...',
  'out',
  'path',
  'trace',
];

/** Loads every command, and lists them with each parent before its subcommands. `program` only needs their names. */
export async function listAllCommands(program: Command): Promise<ListedCommand[]> {
  const loaded = new Command();
  for (const group of commandGroups) {
    const add = await group.load();
    add(loaded, () => {});
  }
  addTlsFlags(loaded);
  const loadedByName = new Map(loaded.commands.map((command) => [command.name(), command]));
  const subcommands = program.commands.map((command) => loadedByName.get(command.name()) ?? command);
  return flatten(nodeOf(program, subcommands), program.name());
}

function flatten(node: CommandNode, fullName: string): ListedCommand[] {
  const descendants = node.subcommands.flatMap((subcommand) => flatten(subcommand, `${fullName} ${subcommand.name}`));
  return [{ ...node, fullName }, ...descendants];
}

function nodeOf(command: Command, children: readonly Command[]): CommandNode {
  const subcommands = children.map((child) => nodeOf(child, child.commands));
  if (subcommands.length > 0) subcommands.push(helpTopicOf('help', 'display help for command', children));
  return {
    name: command.name(),
    description: command.description(),
    flags: new Help().visibleOptions(command).map(flagOf),
    operands: [...actionsOf(command), ...command.registeredArguments.map(operandOf)],
    subcommands,
  };
}

/** After `help`, only the names of commands can follow. */
function helpTopicOf(name: string, description: string, children: readonly Command[]): CommandNode {
  const subcommands = children.map((child) => helpTopicOf(child.name(), child.description(), child.commands));
  return { name, description, flags: [], operands: [], subcommands };
}

function flagOf(option: Option): Flag {
  const placeholder = /<(.*)>/.exec(option.flags)?.[1];
  return {
    name: option.long ?? option.short!,
    description: option.description,
    value: placeholder === undefined ? undefined : valueOf(placeholder, option.argChoices),
  };
}

/**
 * A command such as `kv jobs` takes either a name or an action as its first word. Commander cannot describe that, so the
 * actions are read from the alternatives of its usage, as in `[name | run <job> | pause <job>]`.
 */
function actionsOf(command: Command): Operand[] {
  const choices = command.usage().match(/(?<=\| )[a-z]+(?= <)/g);
  return choices ? [{ name: 'action', value: { kind: 'choice', choices }, isVariadic: false }] : [];
}

function operandOf(argument: Argument): Operand {
  const name = argument.name();
  const placeholder = argument.variadic ? `${name}...` : name;
  return { name, value: valueOf(placeholder, argument.argChoices), isVariadic: argument.variadic };
}

function valueOf(placeholder: string, choices: readonly string[] | undefined): Value {
  if (choices) return { kind: 'choice', choices };
  if (filePlaceholders.includes(placeholder)) return { kind: 'file' };
  if (directoryPlaceholders.includes(placeholder)) return { kind: 'directory' };
  return { kind: 'text' };
}
