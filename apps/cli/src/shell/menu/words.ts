/** The words of a line stand between spaces and commas, or in double quotes. */
export function wordsOf(line: string): string[] {
  return [...line.matchAll(/"([^"]*)"(?![^\s,])|[^\s,]+/g)].map(([word, quoted]) => quoted ?? word);
}

/** The line of these words. */
export function lineOf(words: readonly string[]): string {
  return words.map((word) => (/[\s,]/.test(word) ? `"${word}"` : word)).join(' ');
}
