// The reasons why a transfer of the ledger is pending, rejected or not committed. A server gives the reason as text.
// If no known code comes with it, as with a stored outcome or an old server, the client derives one from the text. Both
// take the phrases from this file, which is a separate module so that the client need not load the whole ledger.
// For the same reason, it has what the client and the server share about groups.
import { SynodError } from '@synod/kernel';

export const reasonCodes = [
  'insufficient_funds',
  'incomplete_round',
  'no_quorum',
  'behind_pending',
  'withdrawn',
] as const;

export type ReasonCode = (typeof reasonCodes)[number];

/** These phrases must never change, because clients match them in stored outcomes and in the answers of old servers. */
export const reasonPhrases = {
  insufficientFunds: 'insufficient funds',
  notHeardFrom: '; the round did not hear from',
  noMajority: 'no majority',
  notCommitted: 'executed, but not committed yet',
  pendingBefore: 'pending before it',
  withdrawn: 'withdrawn',
} as const;

/** A longer group is refused. The client, which loads only this module, checks that too. */
export const maxGroupLength = 100;

const behindPending = new RegExp(`^\\d+ ${reasonPhrases.pendingBefore}`);

/**
 * Derives the code from the text of a reason, or returns undefined if the text names no cause. The kind of reason is
 * matched at the start of the text, because the rest contains account names, which could resemble a phrase.
 */
export function reasonCodeOf(reason: string): ReasonCode | undefined {
  if (reason === '') return undefined;
  if (reason === reasonPhrases.withdrawn) return 'withdrawn';
  if (reason.startsWith(reasonPhrases.noMajority)) return 'no_quorum';
  if (reason.startsWith(reasonPhrases.notCommitted)) return 'no_quorum';
  if (behindPending.test(reason)) return 'behind_pending';
  if (!reason.startsWith(reasonPhrases.insufficientFunds)) return undefined;
  // The name of the account may contain any phrase, so the end of the text is looked at first.
  if (/, \d+ needed$/.test(reason)) return 'insufficient_funds';
  return reason.includes(reasonPhrases.notHeardFrom) ? 'incomplete_round' : 'insufficient_funds';
}

/** The `reason` of an outcome that callers and logs show. An executed part of a group stores its `groupMark` there. */
export function shownReason({ status, reason }: { readonly status: string; readonly reason: string }): string {
  return status === 'rejected' ? reason : '';
}

/** Names the transfer of a group that an error is about, by its index. Any other thrown value stays as it is. */
export function namingPart<E>(index: number, error: E): E | SynodError {
  if (!(error instanceof SynodError)) return error;
  return new SynodError(error.code, `transfers[${index}]: ${error.message}`);
}

/** Maps the transfers of a group by `check`, and names the one for which it throws. */
export function checkParts<Part, Checked>(parts: readonly Part[], check: (part: Part) => Checked): Checked[] {
  return Array.from(parts, (part, index) => {
    try {
      return check(part);
    } catch (error) {
      throw namingPart(index, error);
    }
  });
}
