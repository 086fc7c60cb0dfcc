import { compareNatural, type Clock, type Time } from '@synod/kernel';
import type { Muting, SilenceReport, Topic } from './topic.js';

/** A silence that starts in `afterMs` milliseconds. */
export interface NewSilence extends Omit<SilenceReport, 'active'> {
  readonly afterMs: number;
}

interface Silence extends Omit<SilenceReport, 'active'> {
  readonly from: Time;
  readonly forgetAlarm: () => void;
}

/**
 * The silences of a server, which emulate a fail-silent fault. Muted messages and answers are dropped, while the server
 * keeps receiving and storing. They are not resent when the silence is lifted.
 *
 * Silences add up: setting one never lifts another. Only the clock decides whether one has begun; timers just call
 * `onChange`.
 */
export class Silences implements Muting {
  readonly #clock: Pick<Clock, 'now' | 'at'>;
  readonly #onChange: () => void;
  /**
   * The silences by the key of their register. Those of the whole server are under `undefined`. No silence in a list
   * covers another in the same list.
   */
  readonly #silences = new Map<string | undefined, readonly Silence[]>();

  /** `onChange` is called when a silence is set, begins or is lifted. */
  constructor(clock: Pick<Clock, 'now' | 'at'>, onChange: () => void = () => {}) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get isEmpty(): boolean {
    return this.#silences.size === 0;
  }

  /** A topic with several registers is muted if any of them is, because a partial message would be wrong. */
  mutes({ keys, phase }: Topic): boolean {
    if (this.isEmpty) return false;
    const now = this.#clock.now();
    const isMute = (key: string | undefined) => this.#about(key).some((silence) => mutesPhase(silence, phase, now));
    return isMute(undefined) || keys.some(isMute);
  }

  /** Adds a silence, unless one for the same key covers it. Replaces those that it covers. */
  set({ key, phase, afterMs }: NewSilence): void {
    const from = this.#clock.now() + afterMs;
    const before = this.#about(key);
    if (before.some((silence) => covers(silence, { phase, from }))) return;
    const others = before.filter((silence) => !covers({ phase, from }, silence));
    for (const silence of before) if (!others.includes(silence)) silence.forgetAlarm();
    const forgetAlarm = afterMs > 0 ? this.#clock.at(from, this.#onChange) : () => {};
    this.#silences.set(key, [...others, { key, phase, from, forgetAlarm }]);
    this.#onChange();
  }

  /** Lifts the silences of a register, or all silences if `key` is undefined. */
  lift(key: string | undefined): void {
    if (key === undefined) {
      this.close();
      this.#silences.clear();
    } else {
      for (const { forgetAlarm } of this.#about(key)) forgetAlarm();
      this.#silences.delete(key);
    }
    this.#onChange();
  }

  /** Lists the silences of the whole server first, then the others by key in natural order. */
  list(): SilenceReport[] {
    const now = this.#clock.now();
    return [...this.#silences.values()]
      .flat()
      .map(({ key, phase, from }) => ({ key, phase, active: from <= now }))
      .sort((a, b) => compareNatural(a.key ?? '', b.key ?? ''));
  }

  /** Cancels the timers, so that they do not keep the process alive. The silences stay active. */
  close(): void {
    for (const { forgetAlarm } of [...this.#silences.values()].flat()) forgetAlarm();
  }

  #about(key: string | undefined): readonly Silence[] {
    return this.#silences.get(key) ?? [];
  }
}

type Extent = Pick<Silence, 'phase' | 'from'>;

function mutesPhase(silence: Extent, phase: Topic['phase'], now: Time): boolean {
  return now >= silence.from && (silence.phase === undefined || silence.phase === phase);
}

/** Whether `one` mutes everything that `other` does, at all times. */
function covers(one: Extent, other: Extent): boolean {
  return one.from <= other.from && (one.phase === undefined || one.phase === other.phase);
}
