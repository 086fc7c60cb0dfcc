/**
 * The rules for the names of accounts. They apply to requests and to proposals, but not to committed blocks. A block
 * opens exactly the names that it holds, so that every release, with any version of Unicode, gives it the same effect.
 */

/**
 * The syntax of a name: 1 to 64 characters with at least one letter or digit, without slashes, control characters or
 * outer spaces, and neither `all` nor `any`. All releases share this rule, except that early ones also refused the
 * zero-width joiner and non-joiner.
 */
const wellFormed =
  /^(?!(?:all|any)$)(?=.*[\p{L}\p{N}])(?!\s)(?:[^\p{C}\p{Zl}\p{Zp}/\\]|\p{Join_Control}){1,64}(?<!\s)$/iu;

/** Characters that are drawn as nothing. The last two are the blank Braille pattern and the null notehead. */
const invisible = /[\p{Default_Ignorable_Code_Point}\u2800\u{1d159}]/u;

const cursive = anyOf('Arabic', 'Syriac', 'Nko', 'Mongolian');
const indic = anyOf(
  ...['Devanagari', 'Bengali', 'Gurmukhi', 'Gujarati', 'Oriya', 'Tamil', 'Telugu', 'Kannada', 'Malayalam'],
  ...['Sinhala', 'Myanmar', 'Khmer'],
);

/** Invisible characters in the places where they belong to the spelling, because they shape their neighbours. */
const shaping = new RegExp(
  [
    // A zero-width non-joiner or joiner inside a word, as in Persian.
    String.raw`(?<=${cursive})\p{Join_Control}(?=${cursive})`,
    // A zero-width non-joiner or joiner beside an Indic mark, such as the virama, where it selects a ligature's form.
    String.raw`(?<=(?=\p{M})${indic})\p{Join_Control}`,
    String.raw`(?<=${indic})\p{Join_Control}(?=(?=\p{M})${indic})`,
    // A selector of the form of an ideograph, a Mongolian letter, an emoji or a keycap.
    String.raw`(?<=\p{Ideographic}|(?=\p{L})\p{Script=Mongolian}|\p{Extended_Pictographic})\p{Variation_Selector}`,
    String.raw`(?<=[\d#*])\uFE0F(?=\u20E3)`,
  ].join('|'),
  'gu',
);

/** The form in which names are compared: Unicode NFC. An account keeps the spelling of its opening. */
export function normalName(name: string): string {
  return name.normalize('NFC');
}

/**
 * Whether an account could have been opened under this name or its NFC form. This is more lenient than `whyNoNewName`,
 * because earlier releases also opened names with invisible characters.
 */
export function isAccountName(name: string): boolean {
  return wellFormed.test(name) || wellFormed.test(normalName(name));
}

/** Why no new account can have this name; undefined if one can. */
export function whyNoNewName(name: string): string | undefined {
  const normal = normalName(name);
  if (!wellFormed.test(normal)) {
    return '1 to 64 characters, at least one letter or digit, no slash, control character or outer space; not "all" or "any"';
  }
  const [hidden] = invisible.exec(normal.replace(shaping, '')) ?? [];
  if (hidden === undefined) return undefined;
  const code = hidden.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0');
  return `it contains the invisible character U+${code}`;
}

/** A pattern for one character of these scripts. */
function anyOf(...scripts: readonly string[]): string {
  return `[${scripts.map((script) => String.raw`\p{Script_Extensions=${script}}`).join('')}]`;
}
