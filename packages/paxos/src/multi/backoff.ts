import type { NodeId, Time } from '@synod/kernel';
import type { Context } from './context.js';
import { isMajority } from './model.js';

/** The timeout grows to at most this multiple of `electionMs`. */
const longest = 16;
/** Within its bounds, the timeout is set to this multiple of the delay that it must allow for. */
const margin = 3;
/**
 * After this many election timeouts without a change, the timeout shrinks to what the longest delay in that period
 * required.
 */
const remembered = 5;

/**
 * Adapts `Context.timeoutMs` to the delays of this server's writes, of round trips to a majority and between the parts of a long message, so that slow disks
 * or a slow network do not depose one leader after another. The failure of a leader makes none of these delays
 * longer.
 */
export class Backoff {
  readonly #context: Context;
  /** For each peer, the time at which this server sent the last probe whose answer was counted. */
  readonly #answered = new Map<NodeId, Time>();
  /** When the timeout was last set. */
  #setAt: Time;
  /** The longest delay that was measured since `#setAt`. */
  #peakMs = 0;
  /**
   * Delays that began before this time are ignored: they span a pause of this process, or a stall that has already
   * raised the timeout.
   */
  #validFrom: Time;
  #awakeAt: Time;
  #resumedAt: Time = -Infinity;

  constructor(context: Context) {
    this.#context = context;
    this.#setAt = this.#validFrom = this.#awakeAt = context.now;
  }

  tick(): void {
    const { now, timeoutMs } = this.#context;
    this.#noticePause();
    if (now - this.#setAt > remembered * timeoutMs) this.#set(Math.min(timeoutMs, margin * this.#peakMs));
  }

  /**
   * Notes a peer's answer to the probe that was sent at `at`. Only the answer that completes a majority is measured, so
   * the late answers of a frozen server do not raise the timeout.
   */
  answered(peer: NodeId, at: Time): void {
    const { self, now, log } = this.#context;
    const hasAnswered = (id: NodeId): boolean => id === self || (this.#answered.get(id) ?? 0) >= at;
    if (at > now || hasAnswered(peer) || isMajority(log.head.config.members, hasAnswered)) return;
    this.#answered.set(peer, at);
    if (isMajority(log.head.config.members, hasAnswered)) this.measure(at);
  }

  /**
   * Measures a delay that began at `since` and has just ended. One that took more than half the election
   * timeout normally raises that timeout.
   */
  measure(since: Time): void {
    const { now, timeoutMs } = this.#context;
    this.#noticePause();
    if (since < this.#validFrom) return;
    this.#peakMs = Math.max(this.#peakMs, now - since);
    if (now - since > timeoutMs / 2) this.allowFor(now - since);
  }

  /**
   * Raises the election timeout to allow for a delay. One stall at most doubles it, however long the stall was and
   * however many answers it held up.
   */
  allowFor(delayMs: number): void {
    this.#set(Math.min(2 * this.#context.timeoutMs, margin * delayMs));
    this.#validFrom = this.#context.now;
  }

  #set(timeoutMs: number): void {
    const { now, tuning } = this.#context;
    this.#context.timeoutMs = Math.max(tuning.electionMs, Math.min(timeoutMs, longest * tuning.electionMs));
    this.#setAt = now;
    this.#peakMs = 0;
  }

  /**
   * Detects that this process was paused, and then ignores the delays that span the pause, because they say nothing
   * about the disk or the network. Pauses in close succession do count as slowness.
   */
  #noticePause(): void {
    const { now, timeoutMs, tuning } = this.#context;
    if (now - this.#awakeAt > tuning.heartbeatMs + tuning.electionMs / 4) {
      if (this.#awakeAt - this.#resumedAt > timeoutMs) this.#validFrom = now;
      this.#resumedAt = now;
    }
    this.#awakeAt = now;
  }
}
