import { pb, spanOf, type Span } from '../protocol/protocol.js';
import { liveAt, type Change, type KeyHistory } from './history.js';
import { isOneKey, Revisions } from './revisions.js';

const { RangeRequest_SortOrder: Order, RangeRequest_SortTarget: SortTarget } = pb;

const sortFields: Partial<Record<number, keyof Change>> = {
  [SortTarget.VERSION]: 'version',
  [SortTarget.CREATE]: 'create',
  [SortTarget.MOD]: 'mod',
  [SortTarget.VALUE]: 'value',
};

/**
 * The largest `limit` for which a range sorted by create revision uses a search of the index instead of a sort. Locks
 * read their queues with such ranges.
 */
const maxSearchLimit = 64;
/**
 * A sorted range with a limit discards its surplus keys once it has this many beyond twice the limit, which keeps each
 * sort small.
 */
const trimKeys = 4_096;

export interface Selected {
  readonly changes: Change[];
  readonly more: boolean;
  readonly count: number;
}

/** Finds the keys that one range returns. Call `atOnce` or begin `inSlices` before the store changes. */
export class Selection {
  readonly #store: Revisions;
  readonly #request: pb.RangeRequest;
  readonly #ranks: ReadonlyMap<Change, number> | undefined;
  readonly #span: Span;
  readonly #revision: number;
  readonly #limit: number;
  readonly #field: keyof Change | undefined;
  readonly #direction: number;
  readonly #isBounded: boolean;
  /** The walk over the index ends when it has found this many keys. */
  readonly #wanted: number;
  #count = 0;
  #found: Change[] = [];

  /** `ranks` optionally gives each change's rank by value, so that a sort need not compare long values. */
  constructor(store: Revisions, request: pb.RangeRequest, ranks?: ReadonlyMap<Change, number>) {
    const { sortOrder, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
    this.#store = store;
    this.#request = request;
    this.#ranks = ranks;
    this.#span = spanOf(request);
    this.#revision = revisionOf(store, request);
    this.#limit = request.limit > 0 ? Number(request.limit) : Infinity;
    this.#field = sortFields[request.sortTarget];
    this.#direction = sortOrder === Order.DESCEND ? -1 : 1;
    this.#isBounded = Boolean(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision);
    // Sorting by another field than the key needs all keys of the range. But if the request has neither a sort order
    // nor a revision filter, etcd applies the limit before it sorts, and so does this code.
    const needsAll = this.#field !== undefined && (sortOrder !== Order.NONE || this.#isBounded);
    this.#wanted = request.countOnly ? 0 : needsAll ? Infinity : this.#limit + 1;
  }

  /** Whether the index finds the answer without a walk over the whole span. */
  get isIndexed(): boolean {
    return this.#wanted === 0 || this.#isSearch || (this.#wanted < Infinity && !this.#isBounded);
  }

  /** Whether the selection has to read no more than about `keys` keys. */
  isWithin(keys: number): boolean {
    if (this.#wanted === 0 || (this.isIndexed && !this.#isBounded && this.#limit <= keys)) return true;
    return Revisions.indexOf(this.#store).count(this.#span, this.#revision) <= keys;
  }

  atOnce(): Selected {
    if (isOneKey(this.#span)) {
      this.#store.forEach(this.#span, this.#revision, (change) => {
        this.#count++;
        if (this.#wanted > 0) this.#add(change);
      });
      return this.#result();
    }
    const index = Revisions.indexOf(this.#store);
    this.#countKeys();
    if (this.#isSearch) {
      const [min, max] = [Number(this.#request.minCreateRevision), Number(this.#request.maxCreateRevision) || Infinity];
      this.#found = index.firstCreated(this.#span, { min, max, direction: this.#direction, limit: this.#limit + 1 });
    } else if (this.#wanted > 0) {
      index.some(this.#span, this.#revision, (history) => this.#add(history), this.#isReversed);
    }
    return this.#result();
  }

  /**
   * Selects the keys like `atOnce`, but yields after reading about `keys` of them. Writes in between do not affect the
   * result.
   */
  *inSlices(keys: number): Generator<void, Selected> {
    this.#countKeys();
    const parts = Revisions.indexOf(this.#store).view(this.#span, this.#revision);
    let read = 0;
    for (const part of this.#isReversed ? parts.reverse() : parts) {
      if (this.#found.length >= this.#wanted) break;
      (this.#isReversed ? [...part].reverse() : part).some((history) => this.#add(history));
      read += part.length;
      if (read < keys) continue;
      read = 0;
      yield;
    }
    return this.#result();
  }

  get #isReversed(): boolean {
    return !this.#field && this.#direction < 0;
  }

  get #isSearch(): boolean {
    if (this.#field !== 'create' || this.#wanted < Infinity || this.#limit > maxSearchLimit) return false;
    return this.#revision === this.#store.revision && !this.#request.minModRevision && !this.#request.maxModRevision;
  }

  /**
   * Counts the keys of the range. `store.scanned` grows as if the whole span were walked, even if the index avoids
   * that, because all releases must refuse the same transactions as too costly.
   */
  #countKeys(): void {
    const index = Revisions.indexOf(this.#store);
    this.#count = index.count(this.#span, this.#revision);
    this.#store.scanned += this.#revision === this.#store.revision ? this.#count : index.countStored(this.#span);
  }

  /**
   * Adds a key to the result if it exists at the revision and passes the filters. Returns whether enough keys have been
   * found.
   */
  #add(history: KeyHistory): boolean {
    const change = liveAt(history, this.#revision);
    if (!change || (this.#isBounded && !passes(change, this.#request))) return false;
    if (this.#found.push(change) > 2 * this.#limit + trimKeys) this.#sorted().length = this.#limit + 1;
    return this.#found.length >= this.#wanted;
  }

  #sorted(): Change[] {
    const field = this.#field;
    if (!field) return this.#found;
    const ranks = this.#ranks;
    const byRank = (a: Change, b: Change): number | undefined =>
      ranks?.has(a) && ranks.has(b) ? ranks.get(a)! - ranks.get(b)! : undefined;
    return this.#found.sort((a, b) => this.#direction * (byRank(a, b) ?? order(a[field], b[field])));
  }

  #result(): Selected {
    const changes = this.#sorted();
    const more = changes.length > this.#limit;
    if (more) changes.length = this.#limit;
    return { changes, more, count: this.#count };
  }
}

export function revisionOf(store: Revisions, request: pb.RangeRequest): number {
  return request.revision > 0 ? Number(request.revision) : store.revision;
}

export function order(a: Change[keyof Change], b: Change[keyof Change]): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function passes({ mod, create }: Change, request: pb.RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return within(mod, minModRevision, maxModRevision) && within(create, minCreateRevision, maxCreateRevision);
}

function within(revision: number, min: bigint, max: bigint): boolean {
  return revision >= min && (max === 0n || revision <= max);
}
