import type { CommandRow } from '../commands.js';
import { commandWords } from '../input/completion.js';
import { beginLine } from './act.js';
import type { Ui } from './ui.js';

/** More than the longest name of a command. */
const keptLetters = 40;
/** Fewer letters may begin a command by chance. */
const leastPrefix = 3;

/** A letter, and the state of the UI before it was pressed. */
interface Letter {
  readonly text: string;
  readonly before: Ui;
}

/**
 * Recognises a command that is typed without a colon. A letter that is no key opens the command line. Letters that are
 * keys act at once, and are taken back if they turn out to begin a command, as `p` and `r` do in `printlog`.
 */
export class Spelling {
  /** The letters that were pressed last, with no other key in between. */
  #letters: readonly Letter[] = [];
  /** How many of them came since the command line opened; 0 while it is closed. */
  #typed = 0;

  /** Any key but a letter ends the word. */
  end(): void {
    this.#letters = [];
    this.#typed = 0;
  }

  /** Takes a letter, and returns the UI with the command line that it spells. Undefined: the key acts as usual. */
  take(text: string, ui: Ui, isKey: boolean, commands: readonly CommandRow[]): Ui | undefined {
    const isTyping = ui.mode === 'command line' || ui.mode === 'filter';
    if (isTyping && this.#typed === 0) return this.#afterFillingKey(text, ui, commands);
    // A capital letter is never a key, and always the beginning of a word.
    if (!isTyping && text !== text.toLowerCase()) {
      this.end();
      return beginLine(ui, text);
    }
    this.#letters = [...this.#letters, { text, before: ui }].slice(-keptLetters);
    const words = commandWords(commands);
    if (isKey && !isTyping) return this.#completed(words);
    this.#typed++;
    const begun = this.#longest(this.#typed, (spelled) => words.some((word) => word.startsWith(spelled)));
    if (begun) return lineOf(begun);
    return isTyping ? undefined : beginLine(ui, text);
  }

  /**
   * A space is no key, so the keys just before it were meant as a word. Otherwise `get 5` would leave `5`, which plays a
   * set. Returns the UI with that word in the command line, or undefined if there is none.
   */
  takeSpace(ui: Ui, commands: readonly CommandRow[]): Ui | undefined {
    const isTyping = ui.mode === 'command line' || ui.mode === 'filter';
    if (isTyping || this.#letters.length === 0) return undefined;
    const words = commandWords(commands);
    const begun = this.#longest(leastPrefix, (spelled) => words.some((word) => word.startsWith(spelled)));
    const letters = begun ?? this.#letters;
    return beginLine(letters[0]!.before, `${textOf(letters)} `);
  }

  /** On a token, `w` fills in a command. It is taken back if the next letter shows that `writetoken` is being typed. */
  #afterFillingKey(text: string, ui: Ui, commands: readonly CommandRow[]): Ui | undefined {
    const key = this.#letters.at(-1);
    this.end();
    if (!key || !commandWords(commands).some((word) => word.startsWith(key.text + text.toLowerCase())))
      return undefined;
    return lineOf([key, { text, before: ui }]);
  }

  /** Keys alone open the command line only if they spell a whole name, as `all` does in the timeline. */
  #completed(words: readonly string[]): Ui | undefined {
    const whole = this.#longest(1, (spelled) => words.includes(spelled));
    if (!whole) return undefined;
    this.#typed = whole.length;
    return lineOf(whole);
  }

  /** The longest run of the last letters, at least `least` of them, whose text in lower case fits. */
  #longest(least: number, fits: (spelled: string) => boolean): readonly Letter[] | undefined {
    for (let length = this.#letters.length; length >= least; length--) {
      const letters = this.#letters.slice(-length);
      if (fits(textOf(letters).toLowerCase())) return letters;
    }
    return undefined;
  }
}

function textOf(letters: readonly Letter[]): string {
  return letters.map(({ text }) => text).join('');
}

function lineOf(letters: readonly Letter[]): Ui {
  return beginLine(letters[0]!.before, textOf(letters));
}
