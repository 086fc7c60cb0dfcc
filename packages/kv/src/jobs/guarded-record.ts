import type { CallOptions } from '@synod/replica';
import type { Condition } from '../protocol/api.js';
import { endsWithKey } from '../protocol/key-leases.js';
import type { KeyValue } from '../protocol/protocol.js';
import { newRecord, parseRecord, withCompletion, type Ending, type RunRecord } from './attempts.js';
import type { RecordStore } from './record-store.js';

/**
 * The timeout of each request of `tryToNote`. It does not retry, because a missing note only makes the attempt count as
 * lost.
 */
const noteMs = 2_000;

/** The record of one run, written only while some conditions hold, such as the guard of its lock. */
export class GuardedRecord {
  readonly key: string;
  readonly #store: RecordStore;
  readonly #guards: readonly Condition[];
  readonly #keepOf: (record: RunRecord) => number;
  #stored: KeyValue | undefined;

  /**
   * @param guards - The conditions of every write. `update` takes the failure of one as final.
   * @param keepOf - The seconds for which a version of the record lasts.
   */
  constructor(store: RecordStore, key: string, guards: readonly Condition[], keepOf: (record: RunRecord) => number) {
    this.key = key;
    this.#store = store;
    this.#guards = guards;
    this.#keepOf = keepOf;
  }

  /** The key as it was last seen. */
  get stored(): KeyValue | undefined {
    return this.#stored;
  }

  get record(): RunRecord {
    return this.#stored ? parseRecord(this.#stored.value.toString()) : newRecord(this.#store.now);
  }

  async read(limits: CallOptions): Promise<void> {
    const { kv } = await this.#store.read(this.key, limits);
    this.saw(kv);
  }

  /**
   * Applies `change` to the record and writes the result, repeating until `change` returns its argument unchanged. Each
   * write is a compare-and-set on the key's revision, so a delayed copy of it changes nothing. Resolves to false if a
   * write is needed, and the guards or `conditions` do not hold.
   */
  async update(
    change: (record: RunRecord) => RunRecord,
    limits: CallOptions,
    conditions: readonly Condition[] = [],
  ): Promise<boolean> {
    const { key } = this;
    for (;;) {
      const before = this.record;
      const after = change(before);
      if (after === before) return true;
      const modRevision = Number(this.#stored?.modRevision ?? 0);
      const [stored] = await this.#store.commit(
        {
          conditions: [...this.#guards, { key, modRevision }, ...conditions],
          writes: (lease) => [{ put: key, value: after, lease }],
          keep: this.#keepOf(after),
          reads: [key],
        },
        limits,
      );
      this.saw(stored);
      const isUnchanged = Number(stored?.modRevision ?? 0) === modRevision;
      if (isUnchanged) return false;
    }
  }

  /**
   * Notes that an attempt is complete although it has lost its lock. Its process queues for the lock again to record
   * the run's end. Without the note, a process that gets the lock first would start the task once more. Never rejects.
   */
  noteCompletion(ending: Ending): Promise<void> {
    return this.tryToNote((record) => withCompletion(record, ending));
  }

  /** Reads the record and changes it. It never rejects. */
  async tryToNote(change: (record: RunRecord) => RunRecord): Promise<void> {
    const limits = { timeoutMs: noteMs };
    try {
      await this.read(limits);
      await this.update(change, limits);
    } catch {
      // The note is best effort. Without it, the attempt may count as lost.
    }
  }

  /**
   * Updates the cached key from a response of the store. Each expiring version of the record has its own lease, so the
   * lease of the replaced version is revoked.
   */
  saw(stored: KeyValue | undefined): void {
    const former = this.#stored;
    // Ignore a version older than the cached one. The answers to two writes may overtake each other.
    if (former && stored && stored.modRevision < former.modRevision) return;
    this.#stored = stored;
    const hasLeftLease = former && stored && former.lease !== stored.lease && endsWithKey(former.lease, former.key);
    if (hasLeftLease) void this.#store.context.cleanups.revoke(former.lease);
  }
}
