import type { Time } from '@synod/kernel';
import { writeSchedule, type Schedule } from './schedule.js';
import type { Trace } from './trace.js';

const LINES_SHOWN = 40;

/** A guarantee was violated. The message contains the seed, time and trace needed to reproduce the failure. */
export class Violation extends Error {
  override readonly name = 'Violation';
  /** The description of the failure, without seed and trace. */
  readonly what: string;
  readonly seed: number;
  /** Virtual milliseconds from the start of the run. */
  readonly time: Time;
  /** The schedule that led to it, if the run had one. */
  schedule: Schedule | undefined;
  readonly #text: string;

  constructor(what: string, at: { seed: number; time: Time; trace: Trace }, options?: ErrorOptions) {
    const text = `${what}\nseed ${at.seed}, at ${at.time.toFixed(3)} ms, after\n${at.trace.tail(LINES_SHOWN)}`;
    super(text, options);
    this.what = what;
    this.seed = at.seed;
    this.time = at.time;
    this.#text = text;
  }

  /** Whether both first lines match apart from numbers, because node names, times and values vary between runs. */
  isLike(other: Violation): boolean {
    return wording(this.what) === wording(other.what);
  }

  /** Attaches the schedule that led to this violation, and adds it to the message. */
  in(schedule: Schedule): this {
    this.schedule = schedule;
    this.message = `${this.#text}\nin this schedule:\n${writeSchedule(schedule)}`;
    return this;
  }
}

function wording(what: string): string {
  return what.split('\n')[0]!.replace(/\d+/g, '#');
}
