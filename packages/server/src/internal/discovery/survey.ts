import type { Time } from '@synod/kernel';
import { relationOf, type DiscoveryPorts, type Reply, type Sighting } from './model.js';

/** The time limit for looking up the addresses of `discover`. */
const lookupMs = 10_000;
/** The most addresses that are queried at once. Each query needs a connection, and many servers may start together. */
const askedAtOnce = 8;
/** After each lookup, at most this many of the addresses to which there is no link are queried again. */
const repeatedAtOnce = 4;

/** The outcome of the last lookup. */
type Lookup = { readonly type: 'none' | 'listed' } | { readonly type: 'failed'; readonly reason: string };

interface Entry {
  /** The sequence number of the query that this reply answers. Queries are numbered as they are sent. */
  readonly question: number;
  readonly reply: Reply;
}

/** Looks up addresses, asks the servers there about themselves, and keeps the last replies. It draws no conclusions. */
export class Survey {
  lookup: Lookup = { type: 'none' };
  /** The addresses of the last lookup that has succeeded. */
  listed: readonly string[] = [];
  readonly #ports: DiscoveryPorts;
  readonly #onChange: () => void;
  readonly #entries = new Map<string, Entry>();
  /** The addresses whose replies are awaited. */
  readonly #asking = new Set<string>();
  #pendingLookup: { readonly at: Time } | undefined;
  #questions = 0;
  /**
   * The number of the last query before `askAgain` was called. Replies to it and to earlier queries do not count for
   * `isComplete`.
   */
  #outdatedUpTo = 0;
  #isClosed = false;

  constructor(ports: DiscoveryPorts, onChange: () => void) {
    this.#ports = ports;
    this.#onChange = onChange;
  }

  /**
   * Whether every address has been queried since the last `askAgain`, and has answered, refused or failed to answer.
   */
  get isComplete(): boolean {
    return [...this.listed, ...this.#entries.keys()].every((address) => this.#isFresh(address));
  }

  /** The servers that have answered their last query, including those at addresses that `discover` does not list. */
  get sightings(): Sighting[] {
    const own = this.#ports.own();
    const sightings: Sighting[] = [];
    for (const [address, { reply }] of this.#entries) {
      if (reply.type !== 'answer') continue;
      sightings.push({ address, relation: relationOf(reply.profile, own, this.#ports.run), ...reply.profile });
    }
    return sightings;
  }

  replyOf(address: string): Reply | undefined {
    return this.#entries.get(address)?.reply;
  }

  /** Looks up the addresses and asks some of them, unless a lookup is still running. */
  refresh(): void {
    const now = this.#ports.clock.now();
    if (this.#pendingLookup) {
      if (now - this.#pendingLookup.at >= lookupMs) this.#lookedUp(`no answer within ${lookupMs / 1000} s`);
      return;
    }
    const lookup = { at: now };
    this.#pendingLookup = lookup;
    this.#ports.lookUp((result) => {
      if (this.#pendingLookup === lookup && !this.#isClosed) this.#lookedUp(result);
    });
  }

  /** Asks every address again. The survey is incomplete until all have replied. */
  askAgain(): void {
    this.#outdatedUpTo = this.#questions;
    this.#askOutstanding();
  }

  close(): void {
    this.#isClosed = true;
  }

  #lookedUp(result: readonly string[] | string): void {
    this.#pendingLookup = undefined;
    if (typeof result === 'string') {
      this.lookup = { type: 'failed', reason: result };
    } else {
      this.lookup = { type: 'listed' };
      // Sort, because DNS rotates its answers. Otherwise the first problem in the list would keep changing, and only a
      // stable one is logged.
      this.listed = [...new Set(result)].sort();
    }
    const { sightings } = this;
    const linked = this.#ports.linked();
    // Keep querying a server that runs on a copy of this disk for as long as it answers, even if a lookup omits its
    // address.
    const copies = sightings.filter(({ relation }) => relation === 'copy');
    const watched = new Set([...this.listed, ...[...linked, ...copies].map(({ address }) => address)]);
    for (const address of this.#entries.keys()) {
      if (!watched.has(address)) this.#entries.delete(address);
    }
    this.#askOutstanding();

    const isInTouch = ({ relation, server }: Sighting): boolean =>
      relation === 'itself' || (['member', 'empty'].includes(relation) && linked.some(({ id }) => id === server));
    const inTouch = new Set([...linked, ...sightings.filter(isInTouch)].map(({ address }) => address));
    const outOfTouch = [...watched].filter((address) => !inTouch.has(address));
    this.#askOldest(outOfTouch, repeatedAtOnce);
    // Also query one of the remaining addresses, which are this server's and those of linked peers. A peer may know the
    // new address of a server that has moved.
    this.#askOldest(
      [...watched].filter((address) => inTouch.has(address)),
      1,
    );
    this.#onChange();
  }

  #isFresh(address: string): boolean {
    return this.#lastQuestionTo(address) > this.#outdatedUpTo;
  }

  #lastQuestionTo(address: string): number {
    return this.#entries.get(address)?.question ?? 0;
  }

  #askOutstanding(): void {
    const all = new Set([...this.listed, ...this.#entries.keys()]);
    const outstanding = [...all].filter((address) => !this.#isFresh(address));
    this.#askOldest(outstanding, askedAtOnce);
  }

  #askOldest(addresses: readonly string[], most: number): void {
    const idle = addresses.filter((address) => !this.#asking.has(address));
    idle.sort((a, b) => this.#lastQuestionTo(a) - this.#lastQuestionTo(b));
    const count = Math.min(most, askedAtOnce - this.#asking.size);
    for (const address of idle.slice(0, count)) this.#ask(address);
  }

  #ask(address: string): void {
    this.#questions++;
    const question = this.#questions;
    this.#asking.add(address);
    this.#ports.ask(address, (reply) => {
      if (this.#isClosed) return;
      this.#asking.delete(address);
      this.#entries.set(address, { question, reply });
      this.#askOutstanding();
      this.#onChange();
    });
  }
}
