/** A flag of a command line, as commander's `Option` describes it. */
export interface LongFlag {
  /** With its two dashes. */
  readonly long?: string | undefined;
  /** Whether it takes a value. */
  readonly required: boolean;
}

/**
 * Gives a second dash to known long flags that were typed with one: `-port 1` and `-port=1`. Values of flags, short
 * flags and everything after `--` stay as they are. `aliases` maps other spellings, such as `-ip`, to long flags.
 * `visit` receives the index of every argument that is neither a known flag nor a value.
 */
export function withLongFlags(
  args: readonly string[],
  flags: readonly LongFlag[],
  { aliases = {}, visit }: { aliases?: Readonly<Record<string, string>>; visit?: (index: number) => void } = {},
): string[] {
  const result = [...args];
  for (let i = 0; i < args.length && args[i] !== '--'; i++) {
    const [, name = '', value = ''] = /^(--?[a-z][a-z-]+)(=.*)?$/s.exec(args[i]!) ?? [];
    const long = aliases[name] ?? name.replace(/^--?/, '--');
    const flag = flags.find((one) => one.long === long);
    if (!flag) {
      visit?.(i);
      continue;
    }
    result[i] = long + value;
    if (flag.required && value === '') i++;
  }
  return result;
}
