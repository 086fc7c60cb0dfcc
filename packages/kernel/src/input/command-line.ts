/**
 * A command that can be pasted into a POSIX shell as it is.
 *
 * @param name - The program and its subcommands.
 * @param args - They come after `--` if one of them would be taken for a flag.
 */
export function commandLine(name: readonly string[], args: readonly string[], flags: readonly string[]): string {
  const looksLikeFlag = args.some((arg) => arg.startsWith('-'));
  const words = looksLikeFlag ? [...flags, '--', ...args] : [...args, ...flags];
  return [...name, ...words].map(shellWord).join(' ');
}

/** Quotes a text, unless a shell would take it as it is. */
export function shellWord(text: string): string {
  return /^[\p{L}\p{M}\p{N}_.,:/@+-]+$/u.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
