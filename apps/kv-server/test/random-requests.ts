// Seeded requests in etcd's protocol. Few keys and leases make them collide, and every field gets its odd values.
import { createHash } from 'node:crypto';
import type { Message } from './foreign-client.js';

export const int64 = { min: String(-(2n ** 63n)), max: String(2n ** 63n - 1n) };
export const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

// With more than 12 keys in a range, etcd's sort leaves ties in an arbitrary order.
const keys = ['a', 'a\0', 'a/1', 'a\xff', 'b', '\0', '\0\0', '\x80', '\xc3\xa9', '\xff', '\xff\xff'];
const values = ['', '1', '2', '10', 'x', '\0', '\xff\xfe', '\xc3\xa9', 'long'.repeat(50)];
const extremes = ['-1', '-2', int64.min, int64.max, String(2 ** 32), String(2n ** 53n + 1n)];
export const leaseIds = ['1', '2', '-1', int64.min, int64.max, String(2n ** 53n), String(2n ** 53n + 1n)];

export class RandomRequests {
  /** The store's revision and that of its last compaction. The caller keeps both current. */
  revision = 1;
  compacted = 0;
  readonly #seed: number;
  #draws = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  below(bound: number): number {
    return (
      createHash('sha256')
        .update(`${this.#seed}/${this.#draws++}`)
        .digest()
        .readUInt32BE() % bound
    );
  }

  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  range(): Message {
    const bound = (): string => (this.chance(10) ? this.#revision() : '0');
    return {
      ...this.#span(),
      limit: this.chance(50) ? 0 : this.chance(85) ? 1 + this.below(4) : this.pick(extremes),
      revision: this.chance(25) ? this.#revision() : 0,
      sort_order: this.below(3),
      sort_target: this.below(5),
      serializable: this.chance(20),
      keys_only: this.chance(20),
      count_only: this.chance(10),
      min_mod_revision: bound(),
      max_mod_revision: bound(),
      min_create_revision: bound(),
      max_create_revision: bound(),
    };
  }

  put(mayIgnore = true): Message {
    const [ignore_value, ignore_lease] = [mayIgnore && this.chance(8), mayIgnore && this.chance(8)];
    return {
      key: this.#key(),
      value: bytes(ignore_value && this.chance(80) ? '' : this.pick(values)),
      lease: this.chance(20) ? this.pick(leaseIds) : 0,
      prev_kv: this.chance(50),
      ignore_value,
      ignore_lease,
    };
  }

  deleteRange(): Message {
    return { ...this.#span(35), prev_kv: this.chance(50) };
  }

  txn(depth = 0, earlier = { hasOpenDelete: false }): Message {
    const some = <T>(make: () => T): T[] => Array.from({ length: this.below(depth === 0 ? 4 : 3) }, make);
    const isReadOnly = this.chance(15);
    const operation = (): Message => {
      const kind = this.below(100);
      if (isReadOnly || kind < 30) return { request_range: this.range() };
      // etcd crashes if a put keeps the value or the lease of a key that an open range has just deleted.
      if (kind < 65) return { request_put: this.put(!earlier.hasOpenDelete) };
      if (kind >= 80) return kind < 99 && depth < 3 ? { request_txn: this.txn(depth + 1, earlier) } : {};
      const request = this.deleteRange();
      earlier.hasOpenDelete ||= String(request.range_end) === '\0';
      return { request_delete_range: request };
    };
    const txn = { compare: some(() => this.#compare()), success: some(operation), failure: some(operation) };
    // Near the limit of 128 operations, which a nested transaction shares with those around it.
    if (this.chance(5)) {
      const [list, length] = [this.pick(['compare', 'success', 'failure'] as const), 125 + this.below(6)];
      const filler = list === 'compare' ? { key: bytes('absent') } : { request_range: { key: bytes('a') } };
      while (txn[list].length < length) txn[list].push(filler);
    }
    return txn;
  }

  compact(): Message {
    return { revision: this.#revision(), physical: this.chance(50) };
  }

  /** Its TTL is refused, or outlasts the test. */
  leaseGrant(): Message {
    const TTL = this.pick(['3600', '3600', '7200', String(2 ** 32), '9000000000', '9000000001', int64.max]);
    return { ID: this.pick(leaseIds), TTL };
  }

  leaseId(): string {
    return this.chance(5) ? '0' : this.pick(leaseIds);
  }

  watchId(): string {
    return this.chance(85) ? String(this.below(3)) : this.pick(extremes);
  }

  watch(): Message {
    const past = this.chance(30) ? String(this.compacted - this.below(2)) : this.#revision();
    const start = this.chance(50) ? past : '0';
    const watch_id = this.chance(40) ? '0' : this.watchId();
    const filters = this.chance(70) ? [] : this.pick([[0], [1], [0, 1], [1, 1], [7]]);
    return {
      ...this.#span(),
      // Until its first real compaction, etcd may neither serve nor cancel a watcher with a negative start.
      start_revision: Number(start) < 0 && this.compacted === 0 ? '0' : start,
      // With the id -1, a periodic notification would look like the reply to a progress request.
      progress_notify: this.chance(20) && watch_id !== '-1',
      // etcd loses the deletes of the compacted revision, so they are filtered out.
      filters: this.compacted > 0 && Number(start) === this.compacted ? [...filters, 1] : filters,
      prev_kv: this.chance(50),
      watch_id,
      fragment: this.chance(20),
    };
  }

  #compare(): Message {
    const operands = [
      () => ({ version: this.chance(90) ? this.below(4) : this.pick(extremes) }),
      () => ({ create_revision: this.#revision() }),
      () => ({ mod_revision: this.#revision() }),
      () => ({ value: bytes(this.pick(values)) }),
      () => ({ lease: this.chance(40) ? 0 : this.pick(leaseIds) }),
      () => ({}),
    ];
    // 4 is no result and 5 is no target; the operand may belong to another target.
    const [result, target] = [this.below(this.chance(5) ? 5 : 4), this.below(this.chance(5) ? 6 : 5)];
    return { ...this.#span(25), result, target, ...(this.chance(90) ? operands[target]! : this.pick(operands))() };
  }

  #key(): Buffer {
    return bytes(this.chance(1) ? '' : this.pick(keys));
  }

  /** One key, or a range that may be open, empty or inverted. */
  #span(rangePercent = 75): Message {
    const key = this.#key();
    if (!this.chance(rangePercent)) return { key };
    // The end is never empty: etcd reads to the last key if an empty one is encoded and not left out.
    return { key: this.chance(30) ? bytes('\0') : key, range_end: bytes(this.chance(40) ? '\0' : this.pick(keys)) };
  }

  #revision(): string {
    const { revision, compacted } = this;
    const kind = this.below(100);
    if (kind < 45) return String(compacted + this.below(revision - compacted + 1));
    if (kind < 65) return String(revision - 2 + this.below(6));
    if (kind < 85) return String(compacted - 1 + this.below(3));
    return this.pick(['0', '1', ...extremes]);
  }
}
