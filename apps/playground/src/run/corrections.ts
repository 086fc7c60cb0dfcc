// The narrators and the definitions describe Synod's protocol. These are their words that are false while a rule is off.
import type { RuleName } from './script.js';

interface Correction {
  /** The correction applies if any of these rules is off. */
  readonly rules: readonly RuleName[];
  readonly wrong: string | RegExp;
  readonly right: string;
}

/** Without either, an acceptor can lose a promise, and accept a block that it has promised to refuse. */
const promiseRules = ['keep-promise', 'store-promise'] as const;

/** Where two fit the same words, the earlier one is made. */
export const corrections: readonly Correction[] = [
  {
    rules: ['adopt-block'],
    wrong: 'and none had accepted a block',
    right: 'and it ignores any accepted block that they report',
  },
  {
    rules: ['adopt-block'],
    wrong: 'the promises held nothing to propose',
    right: 'it ignores any accepted block, and a promise with such a block carries no log',
  },
  {
    rules: ['keep-promise'],
    wrong: /because it had promised no ballot higher than \(.*\)/,
    right: 'because it accepts any ballot, whatever it has promised',
  },
  {
    rules: ['keep-promise'],
    wrong: 'The highest ballot that this server has promised',
    right: 'The ballot that this server has last promised or accepted',
  },
  {
    rules: ['store-promise'],
    wrong: /^The .*, so that it refuses all lower ones/,
    right: 'In this run a server keeps its promise only in memory, so a crash empties this row',
  },
  {
    rules: ['keep-promise'],
    wrong: 'so that it refuses all lower ones',
    right: 'although in this run it accepts lower ones too',
  },
  {
    rules: ['store-promise'],
    wrong: 'it had promised no ballot higher than',
    right: 'it remembers no promise higher than',
  },
  { rules: promiseRules, wrong: 'it had promised no higher one', right: 'it remembers no higher promise' },
  { rules: promiseRules, wrong: 'none had accepted a block', right: 'none had reported an accepted block' },
  {
    rules: promiseRules,
    wrong: /(refuses|will refuse) all lower ballots( from then on)?/,
    right: 'should refuse all lower ballots (but in this run it can break that promise)',
  },
  {
    rules: ['write-back'],
    wrong: 'because a majority already holds that tag',
    right: 'because it returns the newest reply, whether or not a majority holds it',
  },
  {
    rules: ['write-back'],
    wrong: 'before it returns it',
    right: 'before it returns it, but in this run no read does',
  },
];

/** A sentence of a narrator or a definition, as it holds while these rules are off. */
export function corrected(sentence: string, rulesOff: readonly RuleName[] = []): string {
  const needed = corrections.filter(({ rules }) => rules.some((rule) => rulesOff.includes(rule)));
  return needed.reduce((text, { wrong, right }) => text.replace(wrong, right), sentence);
}
