import type { NodeId, Random } from '@synod/kernel';
import type { RoundCoverage } from '../messages.js';

/**
 * Tracks the requests, here and on other servers, that need a round which begins after them. Each server numbers its
 * requests, and sends the highest number with its replies. The next round of the receiver then covers them.
 *
 * Each incarnation starts at a random number, because replies of the previous one may still be in flight.
 */
export class RequestWatermarks {
  readonly #self: NodeId;
  readonly #before: number;
  /** The number of the last local request. */
  #last: number;
  /** The number of the last local request that a round has covered, as `shared-rounds.ts` defines that. */
  #covered: number;
  readonly #heard = new Map<NodeId, number>();

  constructor(self: NodeId, random: Random) {
    this.#self = self;
    this.#before = Math.floor(random() * 2 ** 32) * 2 ** 20;
    this.#last = this.#before;
    this.#covered = this.#before;
  }

  /** Numbers a new local request. Comparing it with a round's coverage shows whether that round began later. */
  add(): number {
    return ++this.#last;
  }

  /** The request number to report to peers: that of the last local request, or 0 if rounds have served all of them. */
  get open(): number {
    return this.#last > this.#covered ? this.#last : 0;
  }

  heard(from: NodeId, asked: number): void {
    if (asked === 0) this.#heard.delete(from);
    else this.#heard.set(from, asked);
  }

  /** The highest request number of each server that a round beginning now would cover. */
  get all(): ReadonlyMap<NodeId, number> {
    const all = new Map(this.#heard);
    return this.#last > this.#before ? all.set(this.#self, this.#last) : all;
  }

  /**
   * Whether any server, this one included, has last reported an open request whose number is not the one in `asked`.
   */
  isAhead(asked: ReadonlyMap<NodeId, number>): boolean {
    return [...this.#heard].some(([server, number]) => asked.get(server) !== number);
  }

  /** Records that a round has completely covered the local requests up to this number. */
  covered(asked: number): void {
    this.#covered = Math.max(this.#covered, asked);
  }

  /**
   * The number of the last local request that is known to precede another server's round. Undefined if the round names
   * no number that this process has issued.
   */
  in({ asked }: RoundCoverage): number | undefined {
    const number = asked.find(([server]) => server === this.#self)?.[1] ?? 0;
    return number > this.#before && number <= this.#last ? number : undefined;
  }
}
