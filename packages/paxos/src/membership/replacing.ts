import { SynodError, type OperationId, type Time } from '@synod/kernel';
import { restate } from '@synod/kernel/internal/error-fields';
import type { Change } from '../block.js';
import type { Consensus } from '../consensus.js';
import type { Member } from './member.js';
import type { PaxosEffects, RoundEnd } from '../options.js';

/** The result of a request to replace a server. */
export type ReplaceResult =
  /**
   * The server is replaced by the block at this height. Blocks hold the former disk's entries up to `sequence`; its
   * later ones are lost.
   */
  | { readonly type: 'replaced'; readonly height: number; readonly sequence: number }
  | { readonly type: 'error'; readonly error: SynodError };

interface Answer {
  readonly id: OperationId;
  readonly result: ReplaceResult;
}

/**
 * Tracks the callers that wait for their replacement of a server to be committed. An application's machine uses it
 * beside `Consensus`.
 */
export class Replacing {
  #askers: readonly { readonly id: OperationId; readonly change: Change; readonly before: number | undefined }[] = [];

  /**
   * Requests a replacement. Returns the result at once if the change is refused or already in effect. Otherwise it
   * returns undefined, and `settled` gives the result later.
   */
  ask<T>(
    id: OperationId,
    change: Change,
    consensus: Consensus<T>,
    effects: PaxosEffects<T>,
    now: Time,
  ): ReplaceResult | undefined {
    const rejection = consensus.disk.replaced ?? consensus.membership.validate(change);
    if (rejection) return { type: 'error', error: rejection };
    const member = consensus.replace(change, effects, now);
    if (member) return replaced(member);
    this.#askers = [...this.#askers, { id, change, before: consensus.membership.get(change.server)?.height }];
    return undefined;
  }

  /**
   * Called when a round ends. Returns the answers for the callers whose change is committed, or has lost to another
   * change of the same server. All callers fail if there is no quorum, or if this disk was replaced.
   */
  settled<T>(end: RoundEnd, { membership }: Consensus<T>): Answer[] {
    if (end.kind === 'no-quorum') return this.#fail(noMajority());
    if (end.kind === 'replaced') {
      // The error is not definite, because the change may be in a block before the one that has replaced this disk.
      return this.#fail(restate(end.error, 'replaced', { definite: false }));
    }
    const answers: Answer[] = [];
    this.#askers = this.#askers.filter(({ id, change, before }) => {
      const member = membership.get(change.server);
      if (!member || member.height === before) return true;
      const result: ReplaceResult = membership.standing(change)
        ? replaced(member)
        : { type: 'error', error: beaten(change, member) };
      answers.push({ id, result });
      return false;
    });
    return answers;
  }

  #fail(error: SynodError): Answer[] {
    const askers = this.#askers;
    this.#askers = [];
    return askers.map(({ id }) => ({ id, result: { type: 'error', error } }));
  }
}

/** This error is not definite, because a later round may still choose a block that was proposed with the change. */
function noMajority(): SynodError {
  const message = 'no majority answered in time; the replacement may still happen: retry to find out';
  return new SynodError('no_quorum', message, { definite: false });
}

function replaced({ height, sequence }: Member): ReplaceResult {
  return { type: 'replaced', height, sequence };
}

function beaten({ server }: Change, { height, disk, address }: Member): SynodError {
  const message = `${server} was replaced by disk ${disk} at ${address} in the meantime, in block ${height}; nothing else was done`;
  return new SynodError('invalid_argument', message);
}
