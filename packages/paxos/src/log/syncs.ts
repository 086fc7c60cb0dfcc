import type { OperationId } from '@synod/kernel';
import type { RoundEnd } from '../options.js';

/**
 * The callers that wait until this server holds everything that was committed before their request. A round that began
 * after the request proves that, whichever server led it: a majority promised, and if none of them had accepted or
 * committed a further block, nothing more was chosen. If the round had to propose an accepted block, another round is
 * needed. (*Paxos Made Simple*, section 2.2: any two majorities share a server.)
 */
export class Syncs {
  #askers: readonly { readonly id: OperationId; readonly asked: number }[] = [];

  /** Adds a waiting caller. `asked` is its request number, from `Consensus.nextRequestNumber`. */
  ask(id: OperationId, asked: number): void {
    this.#askers = [...this.#askers, { id, asked }];
  }

  get waiting(): number {
    return this.#askers.length;
  }

  /** Removes and returns the callers that a finished round has served. */
  settled(end: RoundEnd): OperationId[] {
    if (end.kind !== 'fresh' && end.kind !== 'empty') return [];
    const settled = this.#askers.filter(({ asked }) => end.asked >= asked);
    this.#askers = this.#askers.filter(({ asked }) => end.asked < asked);
    return settled.map(({ id }) => id);
  }

  /** Removes and returns all waiting callers. */
  giveUp(): OperationId[] {
    const askers = this.#askers;
    this.#askers = [];
    return askers.map(({ id }) => id);
  }
}
