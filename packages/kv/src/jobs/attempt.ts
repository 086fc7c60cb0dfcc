import type { Holding } from '../api.js';
import type { Contender } from '../client/locks/contender.js';
import { follow } from '../client/signals.js';
import { firstLineOf, withNote, type Ending, type Note } from './attempts.js';
import type { GuardedRecord } from './guarded-record.js';
import type { RecordStore } from './record-store.js';

/** A note is tried once, and the end of the attempt waits for it. */
const noteMs = 2_000;

export interface AttemptParts {
  readonly store: RecordStore;
  /** Its start is recorded there. */
  readonly record: GuardedRecord;
  readonly contender: Contender;
  readonly held: Holding;
  /** Names it in warnings, for example `the task invoices`. */
  readonly subject: string;
}

export type Result<T> =
  | { readonly hasReturned: true; readonly value: T }
  | { readonly hasReturned: false; readonly error: unknown };

/** One start of a task under its lock. It notes in the record if the task is stuck, or its process is stopping. */
export class Attempt<T> {
  readonly #parts: AttemptParts;
  readonly #notes: Promise<unknown>[] = [];
  #isBlind = true;
  #wasSignalled = false;
  #hasOverrun = false;
  #isInterrupted = false;

  constructor(parts: AttemptParts) {
    this.#parts = parts;
  }

  /** The task has not read its signal, guard or token. So it cannot have stopped early, or been fenced off. */
  get isBlind(): boolean {
    return this.#isBlind;
  }

  /** The signal has fired before the task ended. */
  get wasSignalled(): boolean {
    return this.#wasSignalled;
  }

  /** The client has begun to close while the task was still within its time. */
  get isInterrupted(): boolean {
    return this.#isInterrupted;
  }

  async run(task: (held: Holding) => T | PromiseLike<T>): Promise<Result<T>> {
    const { store, contender, held, subject } = this.#parts;
    const { draining } = store.context;
    // The process may be killed before its grace period ends, so the record must know of the stop from its beginning.
    const unfollow = follow({ abort: () => this.#interrupt() }, draining);
    try {
      // Either may have happened while the start was being recorded.
      draining.throwIfAborted();
      held.signal.throwIfAborted();
      const start = (): T | PromiseLike<T> => task(this.#observed());
      const value = await contender.supervise(subject, start, () => this.noteStuck());
      return { hasReturned: true, value };
    } catch (error) {
      return { hasReturned: false, error };
    } finally {
      this.#wasSignalled = held.signal.aborted;
      unfollow();
      await Promise.all(this.#notes);
    }
  }

  /** The task has exceeded its time. A restart is the remedy for that, and must not give it a further attempt for free. */
  overrun(): void {
    this.#hasOverrun = true;
  }

  noteStuck(): void {
    this.overrun();
    this.#note({ outcome: 'stuck' });
  }

  ending(outcome: Ending['outcome'], error?: unknown): Ending {
    const { store, held } = this.#parts;
    const ending = { token: held.token, outcome, endedAt: store.now };
    return outcome === 'done' ? ending : { ...ending, error: firstLineOf(error) };
  }

  /** Warns if the lock was lost before the task ended. */
  warnOfLoss(isComplete: boolean): void {
    const { contender, subject } = this.#parts;
    if (!contender.isLost) return;
    const recorded = 'It has returned without reading its signal, guard or token, so it counts as done';
    contender.warnOfLoss(subject, isComplete ? recorded : 'This attempt does not count as done');
  }

  #interrupt(): void {
    if (this.#hasOverrun) return;
    this.#isInterrupted = true;
    this.#note({ isStopping: true });
  }

  #note(note: Note): void {
    const { record, held } = this.#parts;
    const noted = record.update((before) => withNote(before, held.token, note), { timeoutMs: noteMs });
    // Without the note, the next holder takes the attempt for lost.
    this.#notes.push(noted.catch(() => {}));
  }

  #observed(): Holding {
    const { held } = this.#parts;
    const read = <Name extends keyof Holding>(name: Name): Holding[Name] => {
      this.#isBlind = false;
      return held[name];
    };
    return {
      get signal(): Holding['signal'] {
        return read('signal');
      },
      get token(): Holding['token'] {
        return read('token');
      },
      get guard(): Holding['guard'] {
        return read('guard');
      },
      setValue: (value, options) => read('setValue')(value, options),
    };
  }
}
