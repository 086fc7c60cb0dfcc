import { historyError } from './event.js';

/** A token, after the white space in front of it. A string that does not end in this line matches as a lone quote. */
const token = /[\s,]*(;.*|#?"[^"\\]*(?:\\.[^"\\]*)*"|#?"|#[{_]|#<[^>]*>|[()[\]{}]|\\?[^\s,][^\s,()[\]{}";]*)/sy;
const closers: Record<string, string> = { '(': ')', '[': ']', '{': '}', '#{': '}' };
const escapes: Record<string, string> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };
const constants = new Map([
  ['nil', null],
  ['true', true],
  ['false', false],
]);

/** A collection that is not closed yet, or a `#_` that waits for the form to discard. */
interface Open {
  readonly opener: string;
  readonly line: number;
  readonly items: unknown[];
}

/**
 * Parses EDN (github.com/edn-format/edn) line by line into what JSON would give. Keywords become text with their colon, except as map keys.
 * Tags are dropped. Integers above 2^53-1 become decimal text.
 *
 * The parsers on npm report no line numbers, and accept brackets that do not match and maps that lack a value.
 */
export class EdnParser {
  readonly #take: (form: unknown, line: number) => void;
  readonly #unwraps: boolean;
  readonly #open: Open[] = [];
  /** The beginning of a string that continues in the next line. */
  #string: { readonly text: string; readonly line: number } | undefined;

  /** `take` gets each top-level form and its first line. With `unwraps`, it gets the items of a top-level vector or list instead. */
  constructor(take: (form: unknown, line: number) => void, unwraps: boolean) {
    this.#take = take;
    this.#unwraps = unwraps;
  }

  /** Parses a line, or only until `isDone`. Throws `SynodError` `invalid_argument`. */
  add(text: string, line: number, isDone?: () => boolean): void {
    const begun = this.#string;
    const source = begun ? `${begun.text}\n${text}` : text;
    this.#string = undefined;
    for (let at = 0; !isDone?.();) {
      token.lastIndex = at;
      const word = token.exec(source)?.[1];
      if (word === undefined || word.startsWith(';')) return;
      const first = (at === 0 && begun?.line) || line;
      at = token.lastIndex;
      if (word === '"' || word === '#"') {
        this.#string = { text: source.slice(at - 1), line: first };
        return;
      }
      if (word === '#_' || Object.hasOwn(closers, word)) this.#open.push({ opener: word, line, items: [] });
      else if (')]}'.includes(word)) this.#close(word, line);
      else if (!/^#[a-z:]/i.test(word)) this.#put(atom(word), first);
    }
  }

  /** Throws if the text ended in the middle of a form. */
  end(): void {
    if (this.#string) throw historyError(this.#string.line, 'is not EDN (a string is never closed)');
    const open = this.#open.at(-1);
    if (open) throw historyError(open.line, `is not EDN (${open.opener} is never closed)`);
  }

  #close(closer: string, line: number): void {
    const isWrapper = this.#isInWrapper();
    const open = this.#open.pop();
    if (!open) throw historyError(line, `is not EDN (${closer} closes nothing)`);
    const { opener, items } = open;
    if (closers[opener] !== closer)
      throw historyError(line, `is not EDN (${closer} does not match the ${opener} in line ${open.line})`);
    if (isWrapper) return;
    if (opener !== '{') return this.#put(opener === '#{' ? { set: items } : items, open.line);
    if (items.length % 2 === 1) throw historyError(open.line, 'is not EDN (a map has a key without a value)');
    const entries = items.flatMap((key, i): [string, unknown][] =>
      i % 2 === 0 && typeof key === 'string' ? [[key.replace(/^:/, ''), items[i + 1]]] : [],
    );
    this.#put(Object.fromEntries(entries), open.line);
  }

  #put(form: unknown, line: number): void {
    const open = this.#open.at(-1);
    if (open?.opener === '#_') this.#open.pop();
    else if (!open || this.#isInWrapper()) this.#take(form, line);
    else open.items.push(form);
  }

  #isInWrapper(): boolean {
    return this.#unwraps && this.#open.length === 1 && '(['.includes(this.#open[0]!.opener);
  }
}

/** The first form in a line, whatever follows it; undefined if there is none. */
export function firstForm(text: string, line: number): unknown {
  const forms: unknown[] = [];
  const parser = new EdnParser((form) => forms.push(form), false);
  parser.add(text, line, () => forms.length > 0);
  parser.end();
  return forms[0];
}

function atom(word: string): unknown {
  if (word.startsWith(':')) return word;
  if (word.startsWith('"')) {
    return word
      .slice(1, -1)
      .replace(/\\(?:u([\da-fA-F]{4})|(.))/gs, (_, code: string | undefined, letter: string) =>
        code ? String.fromCharCode(Number.parseInt(code, 16)) : (escapes[letter] ?? letter),
      );
  }
  if (constants.has(word)) return constants.get(word);
  if (/^[-+]?(?:0|[1-9]\d*)N?$/.test(word)) {
    const exact = BigInt(word.replace('N', ''));
    return Number.isSafeInteger(Number(exact)) ? Number(exact) : `${exact}`;
  }
  if (/^[-+]?(?:0|[1-9]\d*)(?:\.\d*)?(?:[eE][-+]?\d+)?M?$/.test(word)) return Number.parseFloat(word);
  // Symbols, characters and ratios may stand in fields that are ignored, but are no values of a register.
  return { symbol: word };
}
