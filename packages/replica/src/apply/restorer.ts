// Brings the application's state up to a stored snapshot: at a start, and when the blocks that it needs next have been deleted.
//
// A snapshot has two parts. The prelude is the library's: the results of commands with an id, the version that wrote the snapshot,
// and the library's own state. The rest is what the application's `snapshot` returned, and goes to its `restore`.
import { Alarm, invariant, SynodError } from '@synod/kernel';
import type { Manifest } from '@synod/paxos/multi';
import { messageOf } from '../encoding/message-of.js';
import type { Prelude } from '../encoding/prelude.js';
import type { Ports } from '../ports/ports.js';
import type { ApplicationState } from './application-state.js';
import type { LibraryState } from './library-state.js';
import type { Provenance } from './provenance.js';

/** A warning is logged if a restore takes longer than this. */
const slowMs = 60_000;

export interface RestorerParts<Command> {
  readonly state: ApplicationState<Command>;
  readonly provenance: Provenance<Command>;
  readonly library: LibraryState;
  /** Called when the state includes the snapshot, and blocks may be applied again. */
  onRestored(snapshot: Manifest): void;
  onFailed(error: Error): void;
}

/**
 * Restores one snapshot at a time. The snapshot's height is never below `state.height`, and never above the head of
 * the log.
 */
export class Restorer<Command> {
  readonly #ports: Ports;
  readonly #parts: RestorerParts<Command>;
  readonly #slowAlarm: Alarm;
  #hasEnded = false;

  constructor(ports: Ports, parts: RestorerParts<Command>) {
    this.#ports = ports;
    this.#parts = parts;
    this.#slowAlarm = new Alarm(ports.clock, () => this.#reportSlow());
  }

  /**
   * Loads the results in the prelude into `state.results`, and returns the function that begins the restore. No block
   * may be applied from the beginning of the restore until `onRestored`.
   *
   * @throws `SynodError` `config` if the options lack the functions for this snapshot.
   */
  prepare(snapshot: Manifest): () => void {
    const { state, provenance } = this.#parts;
    const { id, head, chunks, reserved } = snapshot;
    invariant(head.height <= this.#ports.context.log.head.height, 'the log includes its snapshot');
    const prelude = state.results.load(Buffer.concat([...this.#read(id, 0, reserved)]));
    const isIncluded = lastChangeOf(snapshot, prelude) <= state.after;
    if (isIncluded) return () => this.#finish(snapshot, prelude, false);
    const { restore } = provenance.reader(prelude.version, () => `the snapshot of block ${head.height}`);
    if (!restore) {
      const message = `restore: is missing, but a snapshot has replaced the log up to block ${head.height}`;
      throw new SynodError('config', message);
    }
    return () => {
      // Pin the snapshot, so that its chunks are not deleted if a newer one arrives during the restore. The pin cannot
      // come too late: only a timer step (`wake`) deletes chunks, and the loop runs all waiting commands before that.
      this.#ports.invoke({ type: 'pin', snapshot: id });
      this.#slowAlarm.set(this.#ports.clock.now() + slowMs);
      restore(this.#read(id, reserved, chunks), (failure) => {
        if (this.#hasEnded) return;
        this.#slowAlarm.set(undefined);
        if (failure) return this.#parts.onFailed(restoreError(snapshot, failure.error));
        try {
          this.#finish(snapshot, prelude, true);
        } catch (error) {
          return this.#parts.onFailed(error as Error);
        }
        // Unpin the snapshot. A server that was removed during the restore may have put off its stop
        // (`MultiOptions.mayStop`), and this command also makes it check again.
        this.#ports.invoke({ type: 'pin', snapshot: undefined });
      });
    };
  }

  /** Stops the restorer. If a restore is still running, its result will be ignored. */
  end(): void {
    this.#hasEnded = true;
    this.#slowAlarm.set(undefined);
  }

  #reportSlow(): void {
    const problem = `a restore has not ended after ${slowMs / 1000} s, and this server applies nothing until it does`;
    this.#ports.report('warn', 'restore-slow', `${problem}. Check the load on this process, and its memory`);
  }

  /**
   * Moves the application's height and the library's state forward to the snapshot.
   *
   * @param isRestored - True if `restore` has replaced the state, and false if the state already included the snapshot.
   */
  #finish(snapshot: Manifest, prelude: Omit<Prelude, 'results'>, isRestored: boolean): void {
    const { state, provenance, library } = this.#parts;
    const { height } = snapshot.head;
    state.skipTo(snapshot.head);
    library.skipTo(height, provenance.versionOf(prelude.version), prelude.library, isRestored);
    if (isRestored) {
      this.#ports.report('info', 'snapshot-restored', `restored the snapshot of block ${height}`, {
        height: String(height),
      });
    }
    this.#parts.onRestored(snapshot);
  }

  *#read(snapshot: number, from: number, to: number): Generator<Uint8Array> {
    for (let index = from; index < to; index++) {
      const chunk = this.#ports.context.snapshots.chunk(snapshot, index);
      invariant(chunk, `chunk ${index} of the snapshot is stored`);
      yield chunk;
    }
  }
}

/**
 * The height of the last block with commands that a snapshot includes. This is the height to compare with `after`:
 * `apply` sees only blocks with commands, while a snapshot is often taken a few blocks later, after log entries of the
 * library (`encoding/notices.ts`). If the snapshot does not store this height, its own is used.
 */
function lastChangeOf({ head }: Manifest, { library }: Omit<Prelude, 'results'>): number {
  const height = library?.comparison.lastChange.height ?? 0;
  return height > 0 ? height : head.height;
}

/**
 * Wraps an error from the application's `restore` as `config`. A damaged chunk also throws through `restore`, but is
 * the store's fault, so it keeps the code `corrupt`.
 */
function restoreError({ head }: Manifest, cause: unknown): SynodError {
  const message = `restore failed for the snapshot of block ${head.height}: ${messageOf(cause)}`;
  const isDamaged = cause instanceof SynodError && cause.code === 'corrupt';
  return new SynodError(isDamaged ? 'corrupt' : 'config', message, { cause });
}
