import type { CallOptions } from '@synod/replica';
import type { Condition } from '../protocol/api.js';
import { isTtlLease, type KeyValue } from '../protocol/protocol.js';
import { newRecord, parseRecord, withCompletion, type Ending, type RunRecord } from './attempts.js';
import type { RecordStore } from './record-store.js';

/** A note is tried once. Without it, the attempt only reads as lost. */
const noteMs = 2_000;

/** The record of one run, written only while some conditions hold, such as the guard of its lock. */
export class GuardedRecord {
  readonly key: string;
  readonly #store: RecordStore;
  readonly #guards: readonly Condition[];
  readonly #keepOf: (record: RunRecord) => number;
  #stored: KeyValue | undefined;

  /**
   * @param guards - The conditions of every write. Once one has failed, it must fail for ever.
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
   * Writes what `change` makes of the record, until it returns the record itself. A write also demands the version that it has
   * changed, so a late copy of it changes nothing. Resolves to false if the guards or `conditions` do not hold.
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
   * Notes that an attempt is complete although it has lost its lock. Its process queues again to record the run, and each worker
   * that is ahead of it would otherwise start the task once more. It never rejects.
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
      // See `noteMs`.
    }
  }

  /** Takes the key from an answer. Each version has a lease of its own, which has no further use once the key has left it. */
  saw(stored: KeyValue | undefined): void {
    const former = this.#stored;
    // The answers to two writes may overtake each other.
    if (former && stored && stored.modRevision < former.modRevision) return;
    this.#stored = stored;
    const hasLeftLease = former && stored && former.lease !== stored.lease && isTtlLease(former.lease);
    if (hasLeftLease) void this.#store.context.cleanups.revoke(former.lease);
  }
}
