import { escapeControls } from '@synod/kernel';

/** Quotes text in full, escaped so that it is safe on one line of a terminal. */
export function quoted(text: string): string {
  return escapeControls(JSON.stringify(text));
}

/** The name of a register or token, quoted only if it could be misread. */
export function shownName(name: string): string {
  return /^[\p{L}\p{N}\p{P}\p{S}]+$/u.test(name) && !/["\\]/.test(name) ? name : quoted(name);
}

/** `3@127.0.0.20:8000` */
export function shownTag([counter, writer]: readonly [counter: number, writer: string]): string {
  return `tag ${counter}@${writer}`;
}
