import { Quorum, type NodeId, type Time } from '@synod/kernel';
import { sameBallot, type Ballot } from '../ballot.js';
import type { PaxosMessage } from '../messages.js';
import type { Timing } from '../options.js';

type Answer = 'promise' | 'accepted';

/** What all servers were asked, and who has answered it: also long after the round is over that asked it. */
interface Question {
  readonly answer: Answer;
  readonly ballot: Ballot;
  readonly at: Time;
  readonly heard: Quorum;
}

/** So many are kept that nobody may answer any more. */
const mostQuestions = 32;
/** So long a block of half a million transfers takes to four servers at 50 Mbit/s. */
const mostLateMs = 20_000;

/**
 * How long the servers wait for one another. Logs and blocks can hold a hundred thousand transfers, which take seconds on a slow
 * link or a busy machine. Who gives a round up before they have come, or asks for them again, makes all of it later still, and no
 * round ends any more. So the waits grow by twice what a quorum took to answer, and shrink again by half with each answer. (Karn
 * and Partridge, *Improving Round-Trip Time Estimates in Reliable Transport Protocols*, 1987.)
 */
export class RoundTimeout {
  /** As they are at any moment: always the same object. */
  readonly timing: Timing;
  readonly #usual: Timing;
  readonly #members: readonly NodeId[];
  readonly #questions: Question[] = [];
  #lateMs = 0;

  constructor(usual: Timing, members: readonly NodeId[]) {
    this.timing = { ...usual };
    this.#usual = usual;
    this.#members = members;
  }

  /** All are asked for this answer. */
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
    const lateMs = 2 * (now - question.at);
    this.#wait(Math.max(lateMs < this.#usual.resendMs ? 0 : lateMs, Math.floor(this.#lateMs / 2)));
  }

  /** Too few servers are in reach: that is no reason to wait longer. */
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
      // A round has two phases.
      roundTimeoutMs: roundTimeoutMs + 2 * lateMs,
      noQuorumMs: noQuorumMs + 2 * lateMs,
    });
  }
}
