import { Episode, type EpisodeClock, type EpisodeOptions } from '@synod/kernel/internal/episode';
import { backgroundClock } from '@synod/kernel/internal/system-clock';
import type { Observation } from './monitor.js';

const everyMs = 1_000;
/**
 * The server is logged as not ready only after this many failed checks in a row, so that a normal startup logs nothing.
 */
const leastChecks = 3;

export type Readiness = Pick<Observation, 'problem' | 'peers' | 'clockWrong' | 'timeAhead'>;

/** Checks readiness and the clocks every second. Logs clock problems and lasting unreadiness, and their end. */
export class ReadinessLog {
  readonly #observe: () => Promise<Readiness>;
  readonly #clock: EpisodeClock;
  readonly #episode: Episode;
  readonly #clockWrong: Episode;
  readonly #timeAhead: Episode;
  #failedChecks = 0;
  #cancelCheck = (): void => {};
  #isClosed = false;

  /** `observe` must not reject. */
  constructor(observe: () => Promise<Readiness>, report: EpisodeOptions['report'], clock = backgroundClock) {
    this.#observe = observe;
    this.#clock = clock;
    const end = { kind: 'server-ready-again', message: 'the server is ready, and its problem is gone' };
    this.#episode = new Episode({ kind: 'server-not-ready', end, report, clock });
    const corrected = { kind: 'clock-corrected', message: 'no clock is known to be far from that of this server' };
    this.#clockWrong = new Episode({ kind: 'clock-wrong', end: corrected, report, clock });
    const reached = { kind: 'ledger-time-reached', message: "the clock has reached the ledger's time" };
    this.#timeAhead = new Episode({ kind: 'ledger-time-ahead', end: reached, report, clock });
    this.#checkLater();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelCheck();
    for (const episode of [this.#episode, this.#clockWrong, this.#timeAhead]) episode.close();
  }

  #checkLater(): void {
    this.#cancelCheck = this.#clock.at(this.#clock.now() + everyMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { problem, peers, clockWrong, timeAhead } = await this.#observe();
    if (this.#isClosed) return;
    this.#checkLater();
    if (clockWrong) this.#clockWrong.note(clockWrong, 'wrong');
    if (timeAhead) this.#timeAhead.note(timeAhead, 'ahead');
    this.#failedChecks = problem === undefined ? 0 : this.#failedChecks + 1;
    if (problem === undefined || this.#failedChecks < leastChecks) return;
    const missing = peers.filter((state) => state.problem !== undefined);
    const details = missing.map((state) => `; ${state.peer}: ${state.problem}`).join('');
    const withoutFigures = problem.replace(/\d+/g, '');
    this.#episode.note(`not ready: ${problem}${details}`, withoutFigures);
  }
}
