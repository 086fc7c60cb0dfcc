import type { Display } from '../display.js';
import type { KeyPress } from '../input/key-presses.js';
import type { Size } from '../layout/line.js';
import type { ScreenLayout } from '../layout/screen-layout.js';
import { runDisplay, type TerminalOptions } from '../terminal.js';
import { replicaScreen, type ReplicaEvent, type ReplicaOverview } from './replica-screen.js';

/** More than fit on any screen. */
const keptEvents = 500;

/** The current overview, and one line for each change since the previous update. */
export interface ReplicaUpdate<Overview = ReplicaOverview> {
  readonly overview: Overview;
  readonly changes: readonly string[];
}

export interface ReplicaTuiOptions<Overview = ReplicaOverview> extends TerminalOptions {
  /** Shown until the first update. */
  readonly overview: Overview;
  /** Read until the screen is left. The caller then ends it. */
  readonly updates: AsyncIterable<ReplicaUpdate<Overview>>;
}

/** How an overview is drawn, and what keys do with it. */
export interface OverviewView<Overview> {
  draw(overview: Overview, events: readonly ReplicaEvent[], size: Size): ScreenLayout;
  /** Returns true if it has used the key. Otherwise `q` quits. `redraw` is for a change that comes later. */
  press?(key: KeyPress, overview: Overview, size: Size, redraw: () => void): boolean;
}

/**
 * Shows a cluster of replicas until the user quits or the signal aborts. Rejects with the error of `updates`, or with
 * `SynodError` `invalid_argument` if there is no terminal.
 */
export function runReplicaTui(options: ReplicaTuiOptions): Promise<void> {
  return runOverview({ draw: replicaScreen }, options);
}

/** As `runReplicaTui`, with any view. */
export async function runOverview<Overview>(
  view: OverviewView<Overview>,
  { overview, updates, ...terminal }: ReplicaTuiOptions<Overview>,
): Promise<void> {
  let failure: { readonly error: unknown } | undefined;
  await runDisplay(terminal, (size, leave) => {
    const display = new OverviewDisplay(view, overview, size, leave);
    display.follow(updates).catch((error: unknown) => {
      failure = { error };
      leave();
    });
    return display;
  });
  if (failure) throw failure.error;
}

interface Shown<Overview> {
  readonly overview: Overview;
  readonly events: readonly ReplicaEvent[];
  readonly size: Size;
}

class OverviewDisplay<Overview> implements Display {
  readonly #view: OverviewView<Overview>;
  readonly #listeners = new Set<() => void>();
  readonly #leave: () => void;
  #shown: Shown<Overview>;

  constructor(view: OverviewView<Overview>, overview: Overview, size: Size, leave: () => void) {
    this.#view = view;
    this.#shown = { overview, events: [], size };
    this.#leave = leave;
  }

  readonly shown = (): Shown<Overview> => this.#shown;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  async follow(updates: AsyncIterable<ReplicaUpdate<Overview>>): Promise<void> {
    for await (const { overview, changes } of updates) this.#show({ overview }, changes);
  }

  layout(): ScreenLayout {
    const { overview, events, size } = this.#shown;
    return this.#view.draw(overview, events, size);
  }

  press(key: KeyPress): void {
    if (this.#view.press?.(key, this.#shown.overview, this.#shown.size, () => this.#show({}))) this.#show({});
    else if (key.name === 'q' || key.name === 'ctrl+c') this.#leave();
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

  #show(changed: Partial<Shown<Overview>>, texts: readonly string[] = []): void {
    const events = [...this.#shown.events, ...texts.map((text) => ({ timeMs: Date.now(), text }))].slice(-keptEvents);
    this.#shown = { ...this.#shown, ...changed, events };
    for (const listener of this.#listeners) listener();
  }
}
