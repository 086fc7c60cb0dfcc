// Keeps the log of a single-node store short, because no other server answers while it is replayed.
//
// By default, the replica takes a snapshot when the log has grown by the size of the last snapshot, and by at least
// 4 MiB. That suits a fast writer. But such a log takes several times as long to replay as the snapshot takes to read,
// and a store that fills over days has the time for more snapshots.
import type { Clock } from '@synod/kernel';
import type { ReplicaStatus } from '@synod/replica';

/**
 * The log counts as long once the commands since the last snapshot reach both bounds. A shorter log replays quickly.
 */
const longLog = { leastCommands: 10_000, commandsPerMiB: 250 };
/**
 * The minimum time from the last snapshot to an early one. It grows with the store's size, so that snapshots take about
 * 1 % of the time.
 */
const rest = { leastMs: 60_000, msPerMiB: 2_000 };

/** Takes a snapshot when the log is long and the last snapshot is old. */
export class EarlySnapshots {
  readonly #clock: Clock;
  readonly #takeSnapshot: () => Promise<unknown>;
  /** The log index of the last command that the newest snapshot includes. */
  #snapshotIndex = 0;
  /**
   * When the wait for the next snapshot began: at the server's start, at the last snapshot, or at the last attempt at
   * one.
   */
  #restsSince: number;

  constructor(clock: Clock, takeSnapshot: () => Promise<unknown>) {
    this.#clock = clock;
    this.#takeSnapshot = takeSnapshot;
    this.#restsSince = clock.now();
  }

  takeIfDue({ index, snapshot }: ReplicaStatus, storeBytes: number): void {
    const now = this.#clock.now();
    if (snapshot && snapshot.index !== this.#snapshotIndex) {
      this.#snapshotIndex = snapshot.index;
      this.#restsSince = now;
    }
    const storeMiB = storeBytes / 2 ** 20;
    const isLogLong = index - this.#snapshotIndex >= Math.max(longLog.leastCommands, storeMiB * longLog.commandsPerMiB);
    const hasRested = now - this.#restsSince >= Math.max(rest.leastMs, storeMiB * rest.msPerMiB);
    if (!isLogLong || !hasRested) return;
    this.#restsSince = now;
    // The error can be ignored: the replica logs it, and the snapshot is tried again after the minimum interval.
    this.#takeSnapshot().catch(() => {});
  }
}
