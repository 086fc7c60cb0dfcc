/** A key, by name, and what it types. */
export interface KeyPress {
  /** `up`, `pagedown`, `ctrl+c`, `shift+tab`, or the character itself; `paste` for all that was pasted at once. */
  readonly name: string;
  /** Empty: it types nothing. */
  readonly text: string;
  /** @internal The lines of a paste. `text` has them in one. */
  readonly lines?: readonly string[];
}

const graphemes = new Intl.Segmenter();
const escape = '\u001b';
/** Also matches without the escape, which counts as the Esc key if it arrives alone, and directly after that key. */
const pasteBegin = /^\u001b{0,2}\[200~/;
const pasteEnd = '\u001b[201~';
/** `ESC [ 5 ~`, `ESC [ A`, `ESC [ 1 ; 5 A`, `ESC O A`, `ESC [ [ A`; after one more `ESC` where Alt is held. */
const sequence = /^\u001b{1,2}(?:\[\[[A-E]|\[(\d*)[0-?]*([$@-~])|O([A-Z]))/;
const begunSequence = /^\u001b{1,2}\[\[?[0-?]*$/;
/** Excludes Enter, which may follow a real Esc that was meant to cancel the line. */
const withAlt = /^\u001b([\P{Cc}\b\u007f])/u;
const finals: Readonly<Record<string, string>> = {
  A: 'up',
  B: 'down',
  C: 'right',
  D: 'left',
  F: 'end',
  H: 'home',
  Z: 'shift+tab',
};
const tildes: Readonly<Record<string, string>> = {
  '1': 'home',
  '3': 'delete',
  '4': 'end',
  '5': 'pageup',
  '6': 'pagedown',
  '7': 'home',
  '8': 'end',
};
const controls: Readonly<Record<string, string>> = {
  '\r': 'enter',
  '\n': 'enter',
  '\r\n': 'enter',
  '\t': 'tab',
  '\b': 'backspace',
  '\u007f': 'backspace',
  [escape]: 'esc',
};

/** Decodes terminal input into keys. Several keys may arrive in one piece, and one sequence may be split over two. */
export class KeyReader {
  /** A sequence or a paste whose end has not come yet. */
  #begun = '';

  /** The keys that this piece completes, in order. */
  read(piece: string): KeyPress[] {
    // Ctrl-C gets through even if the end of a paste never comes.
    let rest = piece === '\u0003' ? piece : this.#begun + piece;
    const keys: KeyPress[] = [];
    while (rest !== '' && !isUnfinished(rest)) {
      const { length, key } = firstOf(rest);
      if (key) keys.push(key);
      rest = rest.slice(length);
    }
    this.#begun = rest;
    return keys;
  }
}

function isUnfinished(text: string): boolean {
  return pasteBegin.test(text) ? !text.includes(pasteEnd) : begunSequence.test(text);
}

/** The first key of a text, if it is a known one, and its length. */
function firstOf(text: string): { readonly length: number; readonly key: KeyPress | undefined } {
  const mark = pasteBegin.exec(text);
  if (mark) {
    const end = text.indexOf(pasteEnd);
    return { length: end + pasteEnd.length, key: pasted(text.slice(mark[0].length, end)) };
  }
  const found = sequence.exec(text);
  if (found) {
    const [{ length }, number = '', final = '', letter = ''] = found;
    const name = final === '~' ? tildes[number] : finals[final || letter];
    return { length, key: name === undefined ? undefined : silent(name) };
  }
  const alt = withAlt.exec(text);
  if (alt) return { length: alt[0].length, key: silent(controls[alt[1]!] ?? `alt+${alt[1]}`) };
  const [first] = graphemes.segment(text);
  const { segment } = first!;
  return { length: segment.length, key: keyOf(segment) };
}

/** A paste is only text. Its control characters never act as keys. */
function pasted(text: string): KeyPress {
  const printable = (part: string): string => part.replace(/\p{Cc}+/gu, ' ').trim();
  return { name: 'paste', text: printable(text), lines: text.split(/[\r\n]+/).map(printable) };
}

function keyOf(segment: string): KeyPress | undefined {
  const control = controls[segment];
  if (control !== undefined) return silent(control);
  const code = segment.charCodeAt(0);
  if (code < 0x20) return silent(`ctrl+${String.fromCharCode(code + 0x60)}`);
  return /\p{Cc}/u.test(segment) ? undefined : { name: segment, text: segment };
}

function silent(name: string): KeyPress {
  return { name, text: '' };
}
