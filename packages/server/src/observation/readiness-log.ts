import { backgroundClock, Episode, type EpisodeClock, type EpisodeOptions } from '@synod/kernel/internal/episode';
import type { Observation } from './monitor.js';

const everyMs = 1_000;
/** A problem is logged when so many checks in a row have found one. A start takes fewer. */
const leastChecks = 3;

type Readiness = Pick<Observation, 'problem' | 'peers'>;

/** Logs why `/readyz` fails, and when it succeeds again. */
export class ReadinessLog {
  readonly #observe: () => Promise<Readiness>;
  readonly #clock: EpisodeClock;
  readonly #episode: Episode;
  #failedChecks = 0;
  #cancelCheck = (): void => {};
  #isClosed = false;

  /** `observe` must not reject. */
  constructor(observe: () => Promise<Readiness>, report: EpisodeOptions['report'], clock = backgroundClock) {
    this.#observe = observe;
    this.#clock = clock;
    const end = { kind: 'server-ready-again', message: 'the server is ready, and its problem is gone' };
    this.#episode = new Episode({ kind: 'server-not-ready', end, report, clock });
    this.#checkLater();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelCheck();
    this.#episode.close();
  }

  #checkLater(): void {
    this.#cancelCheck = this.#clock.at(this.#clock.now() + everyMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { problem, peers } = await this.#observe();
    if (this.#isClosed) return;
    this.#checkLater();
    this.#failedChecks = problem === undefined ? 0 : this.#failedChecks + 1;
    if (problem === undefined || this.#failedChecks < leastChecks) return;
    const missing = peers.filter((state) => state.problem !== undefined);
    const details = missing.map((state) => `; ${state.peer}: ${state.problem}`).join('');
    const withoutFigures = problem.replace(/\d+/g, '');
    this.#episode.note(`not ready: ${problem}${details}`, withoutFigures);
  }
}
