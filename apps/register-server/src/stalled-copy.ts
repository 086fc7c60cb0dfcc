import type { NodeId, Time } from '@synod/kernel';

/** A copy counts as stalled once it has brought no key for this long. */
const stalledAfterMs = 10_000;

/**
 * Notices that an empty disk has copied nothing for long, which an outdated file can cause. Say that a new layout has
 * moved keys among the same servers, and S1 starts with the old file while its peers are down. S1 then asks them for
 * the keys of the old layout. It cannot tell that from slow peers, so it names the cause only as a possible one.
 */
export class StalledCopy {
  readonly #self: NodeId;
  #last: { readonly cells: number; readonly since: Time } | undefined;

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Notes how many registers the disk holds. Returns the advice if that number has stood still for long. */
  observe(cells: number, now: Time): string | undefined {
    if (this.#last?.cells !== cells) this.#last = { cells, since: now };
    if (now - this.#last.since < stalledAfterMs) return undefined;
    const advice = `if the layout has changed, restart ${this.#self} with the new file while its peers run`;
    return `It has copied nothing for a while, possibly because its file is outdated: ${advice}`;
  }
}
