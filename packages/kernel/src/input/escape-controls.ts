/** Control characters (C0, DEL, C1) except tab and line feed, line separators, and marks that change text direction. */
const controls = /[^\P{Cc}\t\n]|[\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu;

/**
 * Writes every character that a terminal would obey as `\uXXXX`. Tabs and line feeds stay. The output of
 * `JSON.stringify` remains JSON with the same values, and escaping twice changes nothing.
 */
export function escapeControls(text: string): string {
  return text.replace(controls, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Like `escapeControls`, and line feeds too: for text that must stay on one line, such as a file name. */
export function escapeLine(text: string): string {
  return escapeControls(text).replaceAll('\n', '\\u000a');
}
