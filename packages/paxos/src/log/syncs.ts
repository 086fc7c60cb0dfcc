import type { OperationId } from '@synod/kernel';
import type { RoundEnd } from '../options.js';

/**
 * Those who asked that this server hold all that was committed before they asked. A round of its own tells, if it began
 * after that: a majority promised, and if none of it had accepted a block or committed more, nothing more was chosen. Where the
 * round had to propose what somebody had accepted, a later one tells. (*Paxos Made Simple*, section 2.2: any two majorities
 * share a server.)
 */
export class Syncs {
  #askers: readonly { readonly id: OperationId; readonly asked: number }[] = [];

  /** `asked`: the number of this asking. */
  ask(id: OperationId, asked: number): void {
    this.#askers = [...this.#askers, { id, asked }];
  }

  get waiting(): number {
    return this.#askers.length;
  }

  /** A round ended: who knows enough now. */
  settled(end: RoundEnd): OperationId[] {
    if (end.kind !== 'fresh' && end.kind !== 'empty') return [];
    const settled = this.#askers.filter(({ asked }) => end.asked >= asked);
    this.#askers = this.#askers.filter(({ asked }) => end.asked < asked);
    return settled.map(({ id }) => id);
  }

  /** Nobody is waited for any more: who did. */
  giveUp(): OperationId[] {
    const askers = this.#askers;
    this.#askers = [];
    return askers.map(({ id }) => id);
  }
}
