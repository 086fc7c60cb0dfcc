import type { Display } from '../display.js';
import type { Size } from '../layout/line.js';
import { runDisplay, type TerminalOptions } from '../terminal.js';
import { replicaScreen, type ReplicaEvent, type ReplicaOverview } from './replica-screen.js';

/** More than fit on any screen. */
const keptEvents = 500;

/** The current overview, and one line for each change since the previous update. */
export interface ReplicaUpdate {
  readonly overview: ReplicaOverview;
  readonly changes: readonly string[];
}

export interface ReplicaTuiOptions extends TerminalOptions {
  /** Shown until the first update. */
  readonly overview: ReplicaOverview;
  /** Read until the screen is left. The caller then ends it. */
  readonly updates: AsyncIterable<ReplicaUpdate>;
}

/**
 * Shows a cluster of replicas until the user quits or the signal aborts. Rejects with the error of `updates`, or with
 * `SynodError` `invalid_argument` if there is no terminal.
 */
export async function runReplicaTui({ overview, updates, ...terminal }: ReplicaTuiOptions): Promise<void> {
  let failure: { readonly error: unknown } | undefined;
  await runDisplay(terminal, (size, leave) => {
    const display = new ReplicaDisplay(overview, size, leave);
    display.follow(updates).catch((error: unknown) => {
      failure = { error };
      leave();
    });
    return display;
  });
  if (failure) throw failure.error;
}

interface Shown {
  readonly overview: ReplicaOverview;
  readonly events: readonly ReplicaEvent[];
  readonly size: Size;
}

class ReplicaDisplay implements Display {
  readonly #listeners = new Set<() => void>();
  readonly #leave: () => void;
  #shown: Shown;

  constructor(overview: ReplicaOverview, size: Size, leave: () => void) {
    this.#shown = { overview, events: [], size };
    this.#leave = leave;
  }

  readonly shown = (): Shown => this.#shown;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  async follow(updates: AsyncIterable<ReplicaUpdate>): Promise<void> {
    for await (const { overview, changes } of updates) this.#show({ overview }, changes);
  }

  draw(): ReturnType<Display['draw']> {
    const { overview, events, size } = this.#shown;
    return { lines: replicaScreen(overview, events, size), size };
  }

  press({ name }: { readonly name: string }): void {
    if (name === 'q' || name === 'ctrl+c') this.#leave();
  }

  resize(size: Size): void {
    this.#show({ size });
  }

  print(line: string): void {
    this.#show({}, [line]);
  }

  close(): void {
    this.#listeners.clear();
  }

  #show(changed: Partial<Shown>, texts: readonly string[] = []): void {
    const events = [...this.#shown.events, ...texts.map((text) => ({ timeMs: Date.now(), text }))].slice(-keptEvents);
    this.#shown = { ...this.#shown, ...changed, events };
    for (const listener of this.#listeners) listener();
  }
}
