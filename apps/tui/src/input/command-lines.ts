/** Stands for a pasted line break in the command line, which has only one row. */
const lineBreak = '↵';

/** Pasted lines as the command line shows them. */
export function joinLines(lines: readonly string[]): string {
  return lines.map((line) => line.replace(/^:\s*/, '')).join(` ${lineBreak} `);
}

/** The commands in the text of the command line. */
export function commandsIn(text: string): string[] {
  const lines = text.split(lineBreak).map((line) => line.trim());
  return lines.filter((line) => line !== '');
}
