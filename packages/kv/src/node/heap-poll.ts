import type { Command, Heap, HeapReport } from '../store/commands.js';

type Advertise = Extract<Command, { type: 'advertise' }>;

/**
 * Finds the smallest heap among the members. Each reports its own through the log. Snapshots do not hold the reports, so a
 * server that starts, or has restored one, asks the others to repeat theirs. A member of release 0.4.0 reports nothing, and does not count.
 */
export class HeapPoll {
  readonly #own: Heap;
  /** The heap limits of the other members, by server id. */
  readonly #others = new Map<string, number>();
  /** This server's question since its start or its last restore. It is submitted until it is applied. */
  #question: 'due' | 'submitted' | 'applied' = 'due';
  #owesAnswer = false;
  #smallest: Heap;

  constructor(own: Heap) {
    this.#own = own;
    this.#smallest = own;
  }

  get smallest(): Heap {
    return this.#smallest;
  }

  hasReported(server: string): boolean {
    return this.#others.has(server);
  }

  applied(server: string, { bytes, asks, smallest }: HeapReport): void {
    if (server === this.#own.server) {
      // The log may hold the question of an earlier process of this server.
      const isOwnQuestion = asks && this.#question === 'submitted' && bytes === this.#own.bytes;
      if (isOwnQuestion) this.#question = 'applied';
      this.#owesAnswer = false;
    } else {
      this.#others.set(server, bytes);
      this.#owesAnswer ||= asks;
    }
    // A member that is down cannot answer, so the others speak for it. Its own word is never older than theirs.
    const isNews = smallest.server !== this.#own.server && !this.#others.has(smallest.server);
    if (isNews) this.#others.set(smallest.server, smallest.bytes);
    this.#findSmallest();
  }

  /** A snapshot has replaced a part of the log, with the questions and reports in it. */
  restored(): void {
    this.#question = 'due';
  }

  /** Forgets the heaps of former members. */
  keepOnly(members: readonly string[]): void {
    const current = new Set(members);
    for (const server of this.#others.keys()) {
      if (!current.has(server)) this.#others.delete(server);
    }
    this.#findSmallest();
  }

  /** What this server must submit. `own`: its plain `advertise`. */
  due(own: Advertise): Command | undefined {
    const asks = this.#question !== 'applied';
    if (!asks && !this.#owesAnswer) return undefined;
    if (asks) this.#question = 'submitted';
    return { ...own, heap: { bytes: this.#own.bytes, asks, smallest: this.#smallest } };
  }

  #findSmallest(): void {
    this.#smallest = this.#own;
    for (const [server, bytes] of this.#others) {
      if (bytes < this.#smallest.bytes) this.#smallest = { server, bytes };
    }
  }
}
