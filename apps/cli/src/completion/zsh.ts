// The completion for zsh: one function for each command, which describes it to zsh's `_arguments`.
import type { Flag, ListedCommand, Operand, Value } from './command-tree.js';

const registration = `# Zsh runs this file as a function if it finds it in $fpath. Otherwise the file has been sourced.
if [[ $funcstack[1] == _synod && $zsh_eval_context[-1] != file ]]; then
  _synod "$@"
else
  compdef _synod synod
fi`;

/** The lines of the script for zsh. */
export function zshScript(commands: readonly ListedCommand[]): string[] {
  return [
    '#compdef synod',
    '# Completes the synod command. Written by "synod completion zsh".',
    '',
    ...commands.flatMap(functionOf),
    registration,
  ];
}

function functionOf(command: ListedCommand): string[] {
  const name = `_${command.fullName.replaceAll(' ', '_')}`;
  const body = command.subcommands.length > 0 ? parentBody(command, name) : leafBody(command);
  return [`${name}() {`, ...body, '}', ''];
}

function leafBody({ flags, operands }: ListedCommand): string[] {
  const specs = [...flags.map(flagSpec), ...operands.map(operandSpec)];
  if (specs.length === 0) return ["  _message 'no more arguments'"];
  return [argumentsCall(specs)];
}

/** Offers the subcommands, or hands the remaining words to the function of the one that was typed. */
function parentBody({ flags, subcommands }: ListedCommand, functionName: string): string[] {
  return [
    '  if (( CURRENT > 2 )); then',
    `    local completer=${functionName}_$words[2]`,
    '    shift words',
    '    (( CURRENT-- ))',
    '    (( $+functions[$completer] )) && $completer',
    '    return',
    '  fi',
    '  local -a synod_commands=(',
    ...subcommands.map(({ name, description }) => `    ${quote(`${name}:${description}`)}`),
    '  )',
    argumentsCall([...flags.map(flagSpec), ':command:{_describe command synod_commands}']),
  ];
}

function argumentsCall(specs: readonly string[]): string {
  return ['  _arguments -S', ...specs.map(quote)].join(' \\\n    ');
}

/** The star lets a flag with a value be repeated, as `certs --host` may be. */
function flagSpec({ name, description, value }: Flag): string {
  const explanation = `[${escapeSpec(description)}]`;
  return value ? `*${name}=${explanation}:value:${actionOf(value)}` : `${name}${explanation}`;
}

function operandSpec({ name, value, isVariadic }: Operand): string {
  return `${isVariadic ? '*' : ''}:${escapeSpec(name)}:${actionOf(value)}`;
}

function actionOf(value: Value): string {
  switch (value.kind) {
    case 'choice':
      return `(${value.choices.join(' ')})`;
    case 'file':
      return '_files';
    case 'directory':
      return '_files -/';
    case 'text':
      return ' ';
  }
}

/** Escapes the characters that separate the parts of a specification for `_arguments`. */
function escapeSpec(text: string): string {
  return text.replaceAll(/[\\:[\]]/g, '\\$&');
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
