// The rules of the protocols that a run can switch off. The shipped machines have no such switches: the page's build
// patches one line for each rule, so that it asks `isOff` (tools/build/playground-script.mjs).
import type { Ballot } from '@synod/paxos';
import type { RuleName, Setup, SystemName } from './script.js';

interface Rule {
  readonly system: SystemName;
  /** This clause says how a server behaves while the rule is off. */
  readonly breach: string;
}

export const rules: Readonly<Record<RuleName, Rule>> = {
  'adopt-block': { system: 'bank', breach: 'a proposer ignores the blocks already accepted' },
  'keep-promise': { system: 'bank', breach: 'an acceptor ignores its promise' },
  'store-promise': { system: 'bank', breach: 'a promise is not written to disk' },
  'write-back': { system: 'tokens', breach: 'a read skips its write-back' },
};

/** The rules that are off for the machine that is taking a step. */
let offInThisStep: readonly RuleName[] = [];

/** @public The patched lines call it. */
export function isOff(rule: RuleName): boolean {
  return offInThisStep.includes(rule);
}

/** The promise that a step has made only in memory, by the step's output. The patched line of `store-promise` sets it. */
export const unwrittenPromises = new WeakMap<object, Ballot>();

/** Several runs can be in progress at once, so their switches apply for one step of one machine at a time. */
export function withRulesOff<T>(rulesOff: readonly RuleName[], step: () => T): T {
  offInThisStep = rulesOff;
  try {
    return step();
  } finally {
    offInThisStep = [];
  }
}

/** The sentence that the page and a saved trace carry while a rule is off. Undefined while all are on. */
export function warningFor({ rulesOff = [] }: Setup): string | undefined {
  if (rulesOff.length === 0) return undefined;
  return `This is no longer Synod’s protocol: ${rulesOff.map((rule) => rules[rule].breach).join(', and ')}.`;
}
