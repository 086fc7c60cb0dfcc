// How a new run enters the store: among the open runs, or with `overlap: 'skip'` among the ended ones.
import type { CallOptions } from '@synod/replica';
import type { Condition, Operation } from '../../protocol/api.js';
import { newRecord, type RunRecord } from '../attempts.js';
import type { Definition } from '../definition.js';
import type { Committed, RecordStore } from '../record-store.js';

/** Further conditions and writes to include in the transaction that queues or ends a run. */
export interface ExtraClauses {
  readonly conditions: readonly Condition[];
  readonly writes: readonly Operation[];
}

/** `RunQueue` adds these conditions and writes to the transaction that queues a run or records it as skipped. */
export interface QueueClauses extends ExtraClauses {
  /** The time to record as the run's `queuedAt`. By default, it is the time of the write. */
  readonly queuedAt?: number;
}

export const alone: ExtraClauses = { conditions: [], writes: [] };

type QueuedJob = Pick<Definition<unknown>, 'keys' | 'keep' | 'overlap'>;

/**
 * Adds runs to a job. No write changes a run that the store already knows. Each also reads the run's open key and its
 * ended key, of which at most one exists.
 */
export class RunQueue {
  readonly #store: RecordStore;
  readonly #job: QueuedJob;
  readonly #isAttended: (limits: CallOptions) => Promise<boolean>;

  /** `isAttended` estimates whether a live worker is working on the oldest open (unfinished) run. */
  constructor(store: RecordStore, job: QueuedJob, isAttended: (limits: CallOptions) => Promise<boolean>) {
    this.#store = store;
    this.#job = job;
    this.#isAttended = isAttended;
  }

  /**
   * Queues the run, or records it as skipped. Afterwards the store knows the run, unless a condition of `together` has
   * failed.
   */
  async add(id: string, together: QueueClauses, limits: CallOptions): Promise<Committed> {
    const committed = await this.addUnlessOverlapping(id, together, limits);
    if (isKnown(committed) || this.#job.overlap === 'wait') return committed;
    // Skip only if a live worker is working on the earlier run. A short-lived script exits once its run is skipped, so
    // an earlier run that a crash has left behind would otherwise never be finished.
    const mustSkip = await this.#isAttended(limits);
    return mustSkip ? this.#putAsSkipped(id, together, limits) : this.#putAsOpen(id, together, limits);
  }

  /** Queues the run. With `overlap: 'skip'` it does nothing while another run is open. */
  addUnlessOverlapping(id: string, together: QueueClauses, limits: CallOptions): Promise<Committed> {
    const { keys, overlap } = this.#job;
    const conditions = [...together.conditions];
    if (overlap === 'skip') conditions.push({ key: keys.open, prefix: true, createRevision: 0 });
    return this.#putAsOpen(id, { ...together, conditions }, limits);
  }

  #putAsOpen(id: string, together: QueueClauses, limits: CallOptions): Promise<Committed> {
    const put = { put: this.#job.keys.open + id, value: newRecord(together.queuedAt ?? this.#store.now) };
    const writes = (): Operation[] => [put, ...together.writes];
    return this.#store.tryCommit({ ...this.#unlessKnown(id, together), writes, keep: Infinity }, limits);
  }

  #putAsSkipped(id: string, together: QueueClauses, limits: CallOptions): Promise<Committed> {
    const { keys, keep } = this.#job;
    const record = newRecord(together.queuedAt ?? this.#store.now);
    const value: RunRecord = { ...record, end: { state: 'skipped', at: this.#store.now } };
    const writes = (lease: bigint | undefined): Operation[] => [
      { put: keys.ended + id, value, lease },
      ...together.writes,
    ];
    return this.#store.tryCommit({ ...this.#unlessKnown(id, together), writes, keep }, limits);
  }

  #unlessKnown(id: string, together: ExtraClauses): { conditions: Condition[]; reads: string[] } {
    const reads = [this.#job.keys.open + id, this.#job.keys.ended + id];
    const isUnknown = reads.map((key) => ({ key, createRevision: 0 }));
    return { conditions: [...isUnknown, ...together.conditions], reads };
  }
}

export function isKnown({ found }: Committed): boolean {
  return found.some((kv) => kv !== undefined);
}
