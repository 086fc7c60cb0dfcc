// Detects headings that put the receiver before the sender, under which money would move the wrong way. A match can
// only refuse a file, so this module can safely know many more words than `column-names.ts`, which decides how columns
// are read.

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
 * Business terms only suggest a party, because a `Credit Card` or a `Merchant` can pay too. So one such word is not
 * enough to refuse a file. A word for the opposite party is needed too, in another heading (`Creditor,Debtor`) or in
 * the same one (`Credit Debit Amount`).
 */
const businessWords: Words = {
  sender:
    /^(debit(s|or)?|debtors?|dr|donors?|grantor|drawer|funder|funding|sponsor|charged?|withdrawn?|withdrawals?|buyer|lender|loser)$/,
  receiver:
    /^(credit(s|ors?)?|cr|collector|donee|grantee|acceptor|deposit(ed)?|seller|merchant|vendor|borrower|winner)$/,
};

/** The words before which `To` means the receiver, as in `To Account`. In `Transfers to run`, it means no party. */
const nouns =
  /^(acc(oun)?ts?|accs?|ac|a|clients?|servers?|nodes?|ids?|names?|users?|banks?|branch|wallets?|party|person|customers?|address|no|nr|num(ber)?|who|whom|which|the|where)$/;

/** A word for the transfer as a whole, which can be neither of its parties. */
const transferLabel = /^\s*(transfer|transaction|payment|txn?)s?\s*$/i;

/**
 * Whether a row puts the receiver before the sender, in separate headings or within its second heading. `headings`
 * begins at the column of the set number.
 *
 * @param isCertain - The row is taken for the header, so one misplaced heading can be enough. In a title, a comment or
 *   a short row, separate headings must both be misplaced.
 */
export function headingsReverseParties(headings: readonly string[], isCertain: boolean): boolean {
  const [first = '', second = '', third = ''] = headings;
  // A short row lacks the heading of the set or of a party, so the parties may begin in the first or the second cell.
  const isShort = headings.length < 4 || third === '';
  if (reversesTransaction(second, !isShort)) return true;
  if (isShort) return areBothReversed(first, second) || areBothReversed(second, third);
  if (!isCertain) return areBothReversed(second, third);
  return isEitherReversed(second, third);
}

/**
 * Whether the heading of a column of whole transfers names the receiver before the sender, as
 * `Transfer (to, from, amount)` and `Payee / Giver / Total` do.
 *
 * @param mayBeOneParty - The row has enough cells for separate sender and receiver columns. `Deposit Source` may then be
 *   the sender's heading, so it is not read as a receiver (`Deposit`) followed by a sender (`Source`).
 */
export function reversesTransaction(heading: string, mayBeOneParty = false): boolean {
  if (groupsIn(heading).some(reversesParts)) return true;
  const parts = heading.split(/[,;:/|>→<←]|-+>?| and /).filter((part) => /\p{L}/u.test(part));
  const [label = '', first = '', second = ''] = parts;
  // In `Transfer: to / from`, the first of three parts is only a label, and the amount is not mentioned.
  if (parts.length === 3 && transferLabel.test(label) && areBothReversed(first, second)) return true;
  if (parts.length >= 3 && !/[([]/.test(heading)) return reversesParts(parts.slice(-3));
  if (groupsIn(heading).some((group) => group.some(partyOf))) return false;
  // Look for a receiver's word directly before a sender's word, as in `To From Amount`. `Received From` and
  // `Account to Debit` must not match, because each names only one party.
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

/** Finds the bracketed groups of exactly three parts, such as `(from, to, amount)`, and returns the parts of each. */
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

/** Returns the party that a heading names in `plainWords`, or else the one that it suggests in `businessWords`. */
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
  // A preposition also decides before a noun or after a verb: `Credit To Account`, `Pay To Member`.
  const preposition = words.find((word, i) => /^(from|to|into)$/.test(word) && nouns.test(words[i + 1] ?? ''));
  if (preposition !== undefined) return preposition === 'from' ? 'sender' : 'receiver';
  if (/^(pay|paid|send|sent) to /.test(words.join(' '))) return 'receiver';
  const [party] = words.flatMap((word, i) => partyOfWord(word, words[i + 1]) ?? []);
  if (party !== undefined || !words.includes('paid')) return party;
  // `Paid By` and `Who Paid` mean the sender. Other headings with "paid", such as `Who Is Paid`, mean the receiver.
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

/** Splits a heading into lower-case words. `ToAcct`, `to_acct` and `TOACCT` all give `to` and `acct`. */
function splitWords(heading: string): string[] {
  const spaced = heading
    .slice(0, 200)
    .replace(/(\p{Ll})(\p{Lu})/gu, '$1 $2')
    .toLowerCase()
    .replace(/(?<=\p{L}{2})(acc(oun)?t|user|client|server|node|name|wallet|(?<=to|from|er|ee|nt)id\b)/gu, ' $1');
  return spaced.match(/\p{L}+/gu) ?? [];
}
