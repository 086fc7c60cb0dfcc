import { SynodError, type StorageWrite } from '@synod/kernel';
import { waitForPool } from './disk-time.js';
import type { JournalPosition } from './journal/entry.js';
import type { Journal } from './journal/journal.js';

/** Waiting writes are merged into one synced write until it reaches this size. The last one may take it far beyond. */
const GROUP_BYTES = 1 << 20;

type Done = (error?: Error) => void;

interface Puts {
  readonly kind: 'puts';
  readonly puts: readonly StorageWrite[];
  readonly bytes: number;
  readonly done: Done;
}

type Job =
  | Puts
  | { readonly kind: 'pause'; readonly until: Promise<unknown> }
  | { readonly kind: 'turn'; readonly done: (error: Error | undefined, position: JournalPosition) => void };

/**
 * Serializes the journal's writes, so that at most one is in flight. Recovery relies on this to know that only the last
 * entry can be torn. Writes that wait meanwhile are merged into one entry until it reaches `GROUP_BYTES` (group
 * commit: DeWitt et al., *Implementation Techniques for Main Memory Database Systems*, SIGMOD 1984).
 *
 * After the first failure, every later write fails too. The contents of a file are unknown after a failed sync (*Can
 * Applications Recover from fsync Failures?*, USENIX ATC 2020), and a LevelDB that has met a full disk acknowledges
 * writes that are gone at its next open.
 */
export class CommitQueue {
  readonly #journal: Pick<Journal, 'append' | 'turn' | 'last' | 'waits'>;
  /** The store's directory, for error messages. */
  readonly #place: string;
  readonly #jobs: Job[] = [];
  #failure: SynodError | undefined;
  #running = false;

  constructor(journal: Pick<Journal, 'append' | 'turn' | 'last' | 'waits'>, place: string) {
    this.#journal = journal;
    this.#place = place;
  }

  /**
   * Queues `puts`, of about `bytes` in size, for the journal. Calls `done` when they are durable or have failed, but
   * never synchronously.
   */
  append(puts: readonly StorageWrite[], bytes: number, done: Done): void {
    this.#add({ kind: 'puts', puts, bytes, done });
  }

  /**
   * Switches the journal to its other file, after all writes queued so far and before all later ones. Resolves to the
   * position of the last durable entry before the switch. Rejects if the store has failed.
   */
  turn(): Promise<JournalPosition> {
    return new Promise((resolve, reject) => {
      this.#add({ kind: 'turn', done: (error, position) => (error ? reject(error) : resolve(position)) });
    });
  }

  /**
   * Holds back all jobs that are queued after this call, until the promise `until` has settled. A pause waits for a
   * checkpoint, so it counts as a wait for Node's thread pool, in which LevelDB writes.
   */
  pause(until: Promise<unknown>): void {
    this.#add({ kind: 'pause', until: until.catch(() => {}) });
  }

  /** Resolves when all writes queued so far have ended, with or without success. */
  settled(): Promise<void> {
    return new Promise((resolve) => this.append([], 0, () => resolve()));
  }

  /** Fails the queue after a failure of the journal or of LevelDB. Returns the error that all later writes get. */
  fail(cause: unknown): SynodError {
    const message = `writing to the store in ${this.#place} failed: ${(cause as Error).message}`;
    this.#failure ??= new SynodError('storage_failed', message, { cause, definite: false });
    return this.#failure;
  }

  #add(job: Job): void {
    this.#jobs.push(job);
    if (this.#running) return;
    this.#running = true;
    void Promise.resolve().then(() => this.#workOff());
  }

  async #workOff(): Promise<void> {
    for (let job = this.#jobs.shift(); job; job = this.#jobs.shift()) {
      if (job.kind === 'pause') {
        await this.#journal.waits.count(waitForPool(job.until));
        continue;
      }
      if (job.kind === 'turn') {
        job.done(this.#failure, this.#failure ? this.#journal.last : this.#journal.turn());
        continue;
      }
      const { puts, bytes, done } = this.#mergeWithQueued(job);
      try {
        if (puts.length > 0 && !this.#failure) await this.#journal.append(puts, bytes);
      } catch (cause) {
        this.fail(cause);
      }
      done(this.#failure);
    }
    this.#running = false;
  }

  /**
   * Takes the writes that directly follow `first` out of the queue, up to about `GROUP_BYTES`, and merges them with it.
   */
  #mergeWithQueued(first: Puts): Puts {
    if (this.#jobs.length === 0) return first;
    const group = [first];
    let { bytes } = first;
    for (const job of this.#jobs) {
      if (job.kind !== 'puts' || bytes >= GROUP_BYTES) break;
      group.push(job);
      bytes += job.bytes;
    }
    this.#jobs.splice(0, group.length - 1);
    const done: Done = (error) => group.forEach((job) => job.done(error));
    return { kind: 'puts', puts: group.flatMap((job) => job.puts), bytes, done };
  }
}
