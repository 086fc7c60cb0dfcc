/** Splits a line at spaces and commas, except inside double quotes. */
export function wordsOf(line: string): string[] {
  return [...line.matchAll(/"([^"]*)"(?![^\s,])|[^\s,]+/g)].map(([word, quoted]) => quoted ?? word);
}

/** The inverse of `wordsOf`. */
export function lineOf(words: readonly string[]): string {
  return words.map((word) => (/[\s,]/.test(word) ? `"${word}"` : word)).join(' ');
}
