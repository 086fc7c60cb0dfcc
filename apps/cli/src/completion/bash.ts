// The completion for bash: a table of all commands, and a function that follows the typed words through it.
import type { ListedCommand, Value } from './command-tree.js';

/** The bash script does not need the package bash-completion, which many systems lack. */
const completer = `# Sets "words" to the words up to the cursor. Bash splits host:port and --flag=value, so they are joined again.
_synod_read_words() {
  local line=\${COMP_LINE:0:COMP_POINT} index part
  for ((index = 0; index <= COMP_CWORD; index++)); do
    if ((index == 0)) || [[ $line == [[:space:]]* ]]; then
      words+=('')
    fi
    while [[ $line == [[:space:]]* ]]; do
      line=\${line:1}
    done
    part=\${line:0:\${#COMP_WORDS[index]}}
    words[\${#words[@]} - 1]+=$part
    line=\${line:\${#part}}
  done
}

_synod() {
  local words=() command=synod position=0 flag='' flags_ended='' word kind choices
  _synod_read_words
  local last=$((\${#words[@]} - 1))
  local current=\${words[last]}

  for word in "\${words[@]:1:last-1}"; do
    if [[ $flag ]]; then
      flag=''
    elif [[ ! $flags_ended && $word == -- ]]; then
      flags_ended=yes
    elif [[ ! $flags_ended && $word == -?* ]]; then
      _synod_look_up "$command:$word" && flag=$word
    elif _synod_look_up "$command $word:flags"; then
      command+=" $word"
    else
      position=$((position + 1))
    fi
  done

  if [[ $flag ]]; then
    _synod_look_up "$command:$flag"
  elif [[ $flags_ended || $current != -* ]]; then
    _synod_look_up "$command:$position"
  elif [[ $current == *=* ]]; then
    _synod_look_up "$command:\${current%%=*}"
  else
    _synod_look_up "$command:flags"
  fi

  # Bash completes paths itself, and so takes care of spaces, quotes and the tilde.
  COMPREPLY=()
  case $kind in
    choice) mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$2") ;;
    file) compopt -o default ;;
    directory) compopt -o dirnames ;;
  esac
}

complete -F _synod synod`;

/** The lines of the script for bash 4 or newer. */
export function bashScript(commands: readonly ListedCommand[]): string[] {
  return [
    '# Completes the synod command. Written by "synod completion bash".',
    '',
    '# Sets "kind" and "choices" for COMMAND:flags, COMMAND:FLAG or COMMAND:POSITION. Fails if there is no such entry.',
    '_synod_look_up() {',
    '  kind=text',
    '  case $1 in',
    ...commands.flatMap(entriesOf),
    '    *) return 1 ;;',
    '  esac',
    '}',
    '',
    completer,
  ];
}

function entriesOf({ fullName, flags, operands, subcommands }: ListedCommand): string[] {
  const entries = [entry(`'${fullName}:flags'`, choiceAmong(flags))];
  if (subcommands.length > 0) entries.push(entry(`'${fullName}:0'`, choiceAmong(subcommands)));
  for (const { name, value } of flags) {
    if (value) entries.push(entry(`'${fullName}:${name}'`, value));
  }
  for (const [position, { value, isVariadic }] of operands.entries()) {
    const pattern = isVariadic ? `'${fullName}:'[0-9]*` : `'${fullName}:${position}'`;
    entries.push(entry(pattern, value));
  }
  return entries;
}

function choiceAmong(items: readonly { readonly name: string }[]): Value {
  return { kind: 'choice', choices: items.map(({ name }) => name) };
}

function entry(pattern: string, value: Value): string {
  const choices = value.kind === 'choice' ? ` choices='${value.choices.join(' ')}'` : '';
  return `    ${pattern}) kind=${value.kind}${choices} ;;`;
}
