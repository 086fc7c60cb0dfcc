// Whether the words of a heading put the receiver where a row has its sender. This only ever refuses a file, so it knows many
// more words than `column-names.ts`, by which columns are read.

type Party = 'sender' | 'receiver';

type Words = Readonly<Record<Party, RegExp>>;

/** Words that say which way the money goes. */
const plainWords: Words = {
  sender:
    /^(from|send(s|ers?|ing)?|sent|sndr|sources?|src|pay(s|[eo]rs?|ing)|origin(at(or|ing))?|debited|giv(es?|ers?|ing)|spend(s|ers?|ing)|remitt(er|ing)|transferor|outgoing|outbound|out|loses|owes)$/,
  receiver:
    /^(rec(ei|ie)v(e[sdr]?|ers|ing)|rec[ie]pients?|re?cvr?|rcpt|rx|destinations?|de?st|targets?|payees?|beneficiary|beneficiaries|credited|get(s|ter|ting)?|tak(es|ers?)|collects|remittee|transferee|addressee|incoming|inbound|gains|owed|whom|into|towards?)$/,
};

/**
 * Words of business only suggest a party, because a `Credit Card` or a `Merchant` can pay too. Such a word counts only if the
 * other heading points to the opposite party, as in `Creditor,Debtor`.
 */
const businessWords: Words = {
  sender:
    /^(debit(s|or)?|debtors?|dr|donors?|grantor|drawer|funder|funding|sponsor|charged?|withdrawn?|withdrawals?|buyer|lender|loser)$/,
  receiver:
    /^(credit(s|ors?)?|cr|collector|donee|grantee|acceptor|deposit(ed)?|seller|merchant|vendor|borrower|winner)$/,
};

/** `To` names a party only alone or before one of these. `Transfers to run` names none. */
const nouns =
  /^(acc(oun)?ts?|accs?|ac|a|clients?|servers?|nodes?|ids?|names?|users?|banks?|branch|wallets?|party|person|customers?|address|no|nr|num(ber)?|who|whom|which|the|where)$/;

/**
 * Whether the headings of a flat row, from the set's on, name the parties in the wrong order.
 *
 * @param isCertain - The row is known to be a heading, so one misplaced party is enough. Prose must name both.
 */
export function headingsReverseParties(headings: readonly string[], isCertain: boolean): boolean {
  const [first = '', second = '', third = ''] = headings;
  // A short row has no heading for the set, or none for each party.
  const isShort = headings.length < 4 || third === '';
  if (reversesTransaction(second, !isShort)) return true;
  if (isShort) return areBothReversed(first, second) || areBothReversed(second, third);
  if (!isCertain) return areBothReversed(second, third);
  return isEitherReversed(second, third);
}

/**
 * The same for a heading over cells of three, such as `Transfer (to, from, amount)` or `Payee / Giver / Total`.
 *
 * @param mayBeOneParty - The row has room for a heading for each party, so `Deposit Source` may just name the sender.
 */
export function reversesTransaction(heading: string, mayBeOneParty = false): boolean {
  if (groupsIn(heading).some(reversesParts)) return true;
  const parts = heading.split(/[,;:/|>→<←]|-+>?| and /).filter((part) => /\p{L}/u.test(part));
  if (parts.length >= 3 && !/[([]/.test(heading)) return reversesParts(parts.slice(-3));
  if (groupsIn(heading).some((group) => group.some(partyOf))) return false;
  // In `To From Amount`, each word is a heading. `Received From` and `Account to Debit` are only one.
  const words = splitWords(heading).filter((word) => !nouns.test(word) && word !== 'received');
  const sender = words.findIndex((word) => plainWords.sender.test(word) || businessWords.sender.test(word));
  const before = words[sender - 1] ?? '';
  if (before === 'to') return words[sender] === 'from';
  return plainWords.receiver.test(before) || (!mayBeOneParty && businessWords.receiver.test(before));
}

/** Whether a text has a group like `(receiver, sender, amount)` anywhere. */
export function hasReversedGroup(text: string): boolean {
  return groupsIn(text).some(reversesParts);
}

/** The parts of each pair of parentheses or brackets that has three. */
function groupsIn(text: string): string[][] {
  const groups = [...text.matchAll(/[([{]([^()[\]{}]*)[)\]}]/g)].map(([, inside]) => inside!.split(/[,;/|]/));
  return groups.filter((parts) => parts.length === 3);
}

function reversesParts([first = '', second = '', third = '']: readonly string[]): boolean {
  // In `Transfer: from / to`, the first part is only a label.
  const isShifted = partyOf(first) === undefined && partyOf(third) === 'receiver';
  return !isShifted && isEitherReversed(first, second);
}

function isEitherReversed(first: string, second: string): boolean {
  return plainPartyOf(first) === 'receiver' || plainPartyOf(second) === 'sender' || areBothReversed(first, second);
}

function areBothReversed(first: string, second: string): boolean {
  return partyOf(first) === 'receiver' && partyOf(second) === 'sender';
}

/** The party that one heading names, or else suggests. */
function partyOf(heading: string): Party | undefined {
  const [suggested] = splitWords(heading).flatMap((word) => partyAmong(businessWords, word) ?? []);
  return plainPartyOf(heading) ?? suggested;
}

/** The party that one heading names in plain words. A remark in parentheses counts only if the rest names none. */
function plainPartyOf(heading: string): Party | undefined {
  const withoutRemark = heading.replace(/(?<=\p{L}.*)[([].*/su, '');
  return partyIn(splitWords(withoutRemark)) ?? partyIn(splitWords(heading));
}

function partyIn(words: readonly string[]): Party | undefined {
  // A preposition at the end decides: `Received From`, `Sent To`.
  if (words.at(-1) === 'from' || words.join(' ') === 'by') return 'sender';
  if (words.at(-1) === 'to' || words.at(-1) === 'in') return 'receiver';
  // So does one before a noun, or after a verb: `Credit To Account`, `Pay To Member`.
  const preposition = words.find((word, i) => /^(from|to|into)$/.test(word) && nouns.test(words[i + 1] ?? ''));
  if (preposition !== undefined) return preposition === 'from' ? 'sender' : 'receiver';
  if (/^(pay|paid|send|sent) to /.test(words.join(' '))) return 'receiver';
  const [party] = words.flatMap((word, i) => partyOfWord(word, words[i + 1]) ?? []);
  if (party !== undefined || !words.includes('paid')) return party;
  // `Paid By` and `Who Paid`, but `Who Is Paid`.
  return words.at(-1) === 'by' || words.join(' ') === 'who paid' ? 'sender' : 'receiver';
}

function partyOfWord(word: string, next: string | undefined): Party | undefined {
  if (word === 'to') return next === undefined || nouns.test(next) ? 'receiver' : undefined;
  return partyAmong(plainWords, word);
}

function partyAmong({ sender, receiver }: Words, word: string): Party | undefined {
  if (sender.test(word)) return 'sender';
  return receiver.test(word) ? 'receiver' : undefined;
}

/** `ToAcct`, `to_acct` and `TOACCT` all have the words `to` and `acct`. */
function splitWords(heading: string): string[] {
  const spaced = heading
    .slice(0, 200)
    .replace(/(\p{Ll})(\p{Lu})/gu, '$1 $2')
    .toLowerCase()
    .replace(/(?<=\p{L}{2})(acc(oun)?t|user|client|server|node|name|wallet|(?<=to|from|er|ee|nt)id\b)/gu, ' $1');
  return spaced.match(/\p{L}+/gu) ?? [];
}
