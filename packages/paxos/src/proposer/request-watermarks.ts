import type { NodeId, Random } from '@synod/kernel';
import type { RoundCoverage } from '../messages.js';

/**
 * Who waits, here and elsewhere, for a round that begins later: only such a one has looked for what they need. Each server
 * numbers those who ask it, and tells the last number with its answers. The next round of whoever heard that begins after them.
 *
 * The numbers of an incarnation begin at a random place, for answers of the incarnation before may still be on their way.
 */
export class RequestWatermarks {
  readonly #self: NodeId;
  readonly #before: number;
  /** Of the last who asked here, and of the last for whom a round has looked. */
  #last: number;
  #served: number;
  readonly #heard = new Map<NodeId, number>();

  constructor(self: NodeId, random: Random) {
    this.#self = self;
    this.#before = Math.floor(random() * 2 ** 32) * 2 ** 20;
    this.#last = this.#before;
    this.#served = this.#before;
  }

  /** Somebody begins to wait here. Returns the number by which the end of a round tells whether it began later. */
  add(): number {
    return ++this.#last;
  }

  /** What is told to others: the last number, or 0 if a round has looked for all. */
  get open(): number {
    return this.#last > this.#served ? this.#last : 0;
  }

  heard(from: NodeId, asked: number): void {
    if (asked === 0) this.#heard.delete(from);
    else this.#heard.set(from, asked);
  }

  /** What a round that begins now comes after. */
  get all(): ReadonlyMap<NodeId, number> {
    const all = new Map(this.#heard);
    return this.#last > this.#before ? all.set(this.#self, this.#last) : all;
  }

  /** Whether somebody waits who asked after a round had begun that came after `asked`. */
  isAhead(asked: ReadonlyMap<NodeId, number>): boolean {
    return [...this.#heard].some(([server, number]) => asked.get(server) !== number);
  }

  /** A round has looked everywhere for those who asked here up to this number. */
  served(asked: number): void {
    this.#served = Math.max(this.#served, asked);
  }

  /** Up to which number another server's round came after those who asked here; undefined: after none of this incarnation. */
  in({ asked }: RoundCoverage): number | undefined {
    const number = asked.find(([server]) => server === this.#self)?.[1] ?? 0;
    return number > this.#before && number <= this.#last ? number : undefined;
  }
}
