// The completion for fish: one rule for each subcommand, flag and argument, with the place at which it applies.
import type { ListedCommand, Value } from './command-tree.js';

const condition = `# Succeeds if the cursor is in the given command. A further comparison, such as "-eq 0", must hold for the number of
# positional arguments before the cursor.
function __synod_at --argument-names wanted
    set -l words (commandline -opc)
    set -e words[1]
    set -l name synod
    set -l position 0
    set -l is_value no
    for word in $words
        if test $is_value = yes
            set is_value no
        else if contains -- "$name $word" $__synod_value_flags
            set is_value yes
        else if contains -- "$name $word" $__synod_commands
            set name "$name $word"
        else if not string match -qr -- '^-.' $word
            set position (math $position + 1)
        end
    end
    test $name = $wanted; or return 1
    set -q argv[2]; or return 0
    test $is_value = no; and test $position $argv[2..3]
end`;

/** The lines of the script for fish. */
export function fishScript(commands: readonly ListedCommand[]): string[] {
  const fullNames = commands.map(({ fullName }) => fullName);
  return [
    '# Completes the synod command. Written by "synod completion fish".',
    '',
    listVariable('__synod_commands', fullNames),
    listVariable('__synod_value_flags', commands.flatMap(valueFlagsOf)),
    '',
    condition,
    '',
    'complete -c synod --erase',
    'complete -c synod --no-files',
    ...commands.flatMap(rulesOf),
  ];
}

function listVariable(name: string, items: readonly string[]): string {
  return [`set -g ${name}`, ...items.map(quote)].join(' \\\n    ');
}

function valueFlagsOf({ fullName, flags }: ListedCommand): string[] {
  return flags.filter(({ value }) => value).map(({ name }) => `${fullName} ${name}`);
}

function rulesOf({ fullName, flags, operands, subcommands }: ListedCommand): string[] {
  const ruleAt = (comparison: string = ''): string => `complete -c synod -n "__synod_at '${fullName}'${comparison}"`;
  const rules = subcommands.map(({ name, description }) => `${ruleAt(' -eq 0')} -a ${name} -d ${quote(description)}`);
  for (const { name, description, value } of flags) {
    const rule = `${ruleAt()} -l ${name.replace(/^--/, '')} -d ${quote(description)}`;
    rules.push(value ? `${rule} --require-parameter ${offerOf(value)}` : rule);
  }
  for (const [position, { value, isVariadic }] of operands.entries()) {
    const comparison = isVariadic ? ` -ge ${position}` : ` -eq ${position}`;
    rules.push(`${ruleAt(comparison)} ${offerOf(value)}`);
  }
  return rules;
}

function offerOf(value: Value): string {
  switch (value.kind) {
    case 'choice':
      return `--no-files -a ${quote(value.choices.join(' '))}`;
    case 'file':
      return '--force-files';
    case 'directory':
      return "--no-files -a '(__fish_complete_directories)'";
    case 'text':
      return '--no-files';
  }
}

function quote(text: string): string {
  return `'${text.replaceAll(/['\\]/g, '\\$&')}'`;
}
