import { SynodError, type Time } from '@synod/kernel';
import { clusterFor } from '../systems/systems.js';
import type { AnyCluster } from './cluster.js';
import type { Recording } from './recording.js';
import type { Violation } from './records.js';
import { checkAction, limits, refusal, showCount, showTime, startTime } from './script.js';
import type { Action, Script, Setup } from './script.js';
import { nextTurn } from './tasks.js';

/** After so many events, the browser gets a turn to draw. */
const eventsPerTurn = 5_000;
/** Actions happen at whole multiples of a hundredth of a millisecond, which keeps addresses short. */
const actionsPerMs = 100;

export const tooManyEvents = `A run may have at most ${showCount(limits.events)} events.`;

/** One course of events. It only moves forwards: another future is another run. One call at a time may be in progress. */
export class Run {
  readonly setup: Setup;
  readonly #cluster: AnyCluster;
  readonly #actions: Script['actions'] = [];

  /** Throws `SynodError` if the setup's file is refused. */
  constructor(setup: Setup) {
    this.setup = setup;
    this.#cluster = clusterFor(setup);
  }

  /** Simulates a script from its start. Rejects with `SynodError` if it is no possible run, or a longer one than is allowed. */
  static async replay({ setup, actions, end }: Script): Promise<Run> {
    const run = new Run(setup);
    for (const [index, { at, action }] of actions.entries()) {
      try {
        if (at <= run.now) throw refusal('It is out of order.');
        await run.#actAt(at, action);
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        throw refusal(`Action ${index + 1} (${action.type}) cannot be replayed. ${error.message}`);
      }
    }
    await run.advance(end);
    if (run.isFull && run.now < end) throw refusal(tooManyEvents);
    return run;
  }

  get recording(): Recording {
    return this.#cluster.recording;
  }

  /** The time up to which it has been simulated. */
  get now(): Time {
    return this.#cluster.now;
  }

  get events(): number {
    return this.#cluster.events;
  }

  get violation(): Violation | undefined {
    return this.#cluster.checks.violation;
  }

  /** Whether it has reached the limit of events. */
  get isFull(): boolean {
    return this.events >= limits.events;
  }

  get script(): Script {
    return { setup: this.setup, actions: [...this.#actions], end: this.now };
  }

  /**
   * Simulates up to a time. It stops earlier at the first moment at which `isEnough` holds, at a violation, and at the
   * limit of events. It never stops between two events of the same moment, except for a violation.
   */
  async advance(to: Time, isEnough: () => boolean = () => false): Promise<void> {
    const cluster = this.#cluster;
    let limit = Math.max(to, this.now);
    while (!this.violation) {
      if (this.isFull || isEnough()) limit = this.now;
      const hasStepped = cluster.step(limit);
      if (!hasStepped) return;
      cluster.record();
      while (cluster.tasks.review()) await this.#runTasks();
      if (this.events % eventsPerTurn === 0) await nextTurn();
    }
  }

  /** Does something just after the present moment. Rejects with `SynodError` if it cannot be done. */
  act(action: Action): Promise<void> {
    const ticks = Math.round(this.now * actionsPerMs) + 1;
    return this.#actAt(ticks / actionsPerMs, action);
  }

  /** A new run that is the same as this one up to a time, and ends there. */
  branch(time: Time): Promise<Run> {
    const actions = this.#actions.filter(({ at }) => at <= time);
    return Run.replay({ setup: this.setup, actions, end: Math.max(time, startTime) });
  }

  async #actAt(at: Time, action: Action): Promise<void> {
    checkAction(action);
    if (this.#actions.length >= limits.actions) {
      throw refusal(`A run may have at most ${showCount(limits.actions)} actions. Go back, or start a new run.`);
    }
    await this.advance(at);
    const { violation } = this;
    if (violation)
      throw refusal(`This run has ended in a violation at ${showTime(violation.time)}. Go back to act before it.`);
    if (this.isFull) throw refusal(`${tooManyEvents} Go back, or start a new run.`);
    const cluster = this.#cluster;
    cluster.apply(action);
    this.#actions.push({ at, action });
    cluster.record();
    while (cluster.tasks.review()) await this.#runTasks();
    await this.advance(at);
  }

  async #runTasks(): Promise<void> {
    await this.#cluster.tasks.run();
    this.#cluster.record();
  }
}
