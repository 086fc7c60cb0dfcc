import { Quorum, type NodeId, type Time } from '@synod/kernel';
import { rememberedMs } from '@synod/kernel/internal/slow-link-figures';
import { sameBallot, type Ballot } from '../ballot.js';
import type { PaxosMessage } from '../messages.js';
import type { Timing } from '../options.js';

type Answer = 'promise' | 'accepted';

/** A request to all servers, and its answers so far. It may outlive its round. */
interface Question {
  readonly answer: Answer;
  readonly ballot: Ballot;
  readonly at: Time;
  readonly heard: Quorum;
}

/** Bounds the remembered requests, because some are never answered. */
const mostQuestions = 32;
/**
 * The most extra time that the timeouts allow for one phase of a round. A block of half a million transfers takes this
 * long to reach four servers at 50 Mbit/s.
 */
const mostLateMs = 20_000;

/**
 * How long the servers wait for one another. Logs and blocks can hold a hundred thousand transfers, which take seconds
 * on a slow link or a busy machine. Giving up a round before they arrive, or requesting them again, delays them
 * further, until no round ends at all. So the waits grow by twice what a quorum took to answer, if that was long. The
 * extra time halves each time that a quorum answers quickly. (Karn and Partridge, *Improving Round-Trip Time Estimates
 * in Reliable Transport Protocols*, 1987.)
 *
 * A peer that was paused causes the same delays as a slow link, and a bank may then run no round for hours. So the extra
 * time also ends after `rememberedMs` of *quiet time*, in which no round or large message is in flight. Other time does
 * not count, because the waits would then shrink in the middle of the slow round that needs them.
 */
export class RoundTimeout {
  /** The current timeouts. The object is updated in place. */
  readonly timing: Timing;
  readonly #usual: Timing;
  readonly #members: readonly NodeId[];
  readonly #questions: Question[] = [];
  #lateMs = 0;
  /** The quiet time since a delay has last set `#lateMs`. */
  #quietMs = 0;
  /** Up to when the time has been counted as quiet or busy. */
  #countedUntil: Time = 0;

  constructor(usual: Timing, members: readonly NodeId[]) {
    this.timing = { ...usual };
    this.#usual = usual;
    this.#members = members;
  }

  /** Whether a round currently takes longer than servers usually wait for one. */
  get isSlow(): boolean {
    return this.#lateMs >= this.#usual.roundTimeoutMs;
  }

  /** Starts to time a Prepare or Accept that was sent to all servers. `answer` is the type of the expected reply. */
  asked(answer: Answer, ballot: Ballot, now: Time): void {
    if (this.#questions.length === mostQuestions) this.#questions.shift();
    this.#questions.push({ answer, ballot, at: now, heard: new Quorum(this.#members) });
  }

  heard(from: NodeId, { type, ballot }: PaxosMessage<unknown>, now: Time): void {
    const place = this.#questions.findIndex((asked) => asked.answer === type && sameBallot(asked.ballot, ballot));
    const question = this.#questions[place];
    if (!question) return;
    question.heard.add(from);
    if (!question.heard.reached) return;
    this.#questions.splice(place, 1);
    this.relax();
    this.allowFor(now - question.at, now);
  }

  /**
   * Lengthens the waits for a message that has taken this long. Without this, a server that never gets a quorum's answers,
   * because it is outvoted each time, would go on interrupting the slow rounds of its rivals.
   */
  allowFor(tookMs: number, now: Time): void {
    const lateMs = 2 * tookMs;
    if (lateMs < this.#usual.resendMs || lateMs < this.#lateMs) return;
    this.#wait(lateMs);
    this.#quietMs = 0;
    this.#countedUntil = now;
  }

  /**
   * Halves the extra time, because a quorum has answered or another server has committed a block. Without the latter, a
   * server that leads no round would keep its long waits in a busy bank, and be slow to replace a frozen leader.
   */
  relax(): void {
    this.#wait(Math.floor(this.#lateMs / 2));
  }

  /** Counts the time since the last call, if it was quiet. Ends the extra time once enough quiet time has passed. */
  countTime(activity: 'quiet' | 'busy', now: Time): void {
    if (activity === 'quiet') this.#quietMs += now - this.#countedUntil;
    this.#countedUntil = now;
    if (this.#quietMs >= rememberedMs) this.#wait(0);
  }

  /** Resets the timeouts when too few servers are reachable, because waiting longer would not help. */
  forget(): void {
    this.#questions.length = 0;
    this.#wait(0);
  }

  #wait(longer: number): void {
    const lateMs = Math.min(longer, mostLateMs);
    if (lateMs === this.#lateMs) return;
    this.#lateMs = lateMs;
    const { resendMs, gatherMs, turnMs, roundTimeoutMs, noQuorumMs } = this.#usual;
    Object.assign(this.timing, {
      resendMs: resendMs + lateMs,
      gatherMs: gatherMs + lateMs,
      turnMs: turnMs + lateMs,
      // A round has two phases, so it gets the extra time twice.
      roundTimeoutMs: roundTimeoutMs + 2 * lateMs,
      // A proposer that has waited that long for a rival must still have time for its own attempt.
      noQuorumMs: noQuorumMs + 3 * lateMs,
    });
  }
}
