import { compareNatural, type Clock, type Time } from '@synod/kernel';
import type { Muting, SilenceReport, Topic } from './topic.js';

/** A silence as it is set: from `afterMs` milliseconds from now on. */
export interface NewSilence extends Omit<SilenceReport, 'active'> {
  readonly afterMs: number;
}

interface Silence extends Omit<SilenceReport, 'active'> {
  readonly from: Time;
  readonly forgetAlarm: () => void;
}

/**
 * What a server keeps to itself, to emulate one that fails silently: what is muted vanishes without a word, while the
 * server goes on receiving and remembering. Nothing that vanished is said when a silence is lifted.
 *
 * Silences add up: none is lifted by another. The clock alone says whether a silence has begun; alarms only tell that it has.
 */
export class Silences implements Muting {
  readonly #clock: Pick<Clock, 'now' | 'at'>;
  readonly #onChange: () => void;
  /** By register, those of the whole server under undefined. None covers another. */
  readonly #silences = new Map<string | undefined, readonly Silence[]>();

  /** `onChange`: a silence was set, has begun or was lifted. */
  constructor(clock: Pick<Clock, 'now' | 'at'>, onChange: () => void = () => {}) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get isEmpty(): boolean {
    return this.#silences.size === 0;
  }

  /** What is about several registers at once is muted if one of them is: without it, it would be no longer true. */
  mutes({ keys, phase }: Topic): boolean {
    if (this.isEmpty) return false;
    const now = this.#clock.now();
    const isMute = (key: string | undefined) => this.#about(key).some((silence) => mutesPhase(silence, phase, now));
    return isMute(undefined) || keys.some(isMute);
  }

  /** Does nothing if a silence about the same covers this one, and takes the place of those that it covers. */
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

  /** Lifts the silences about a register; undefined: all silences. */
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

  /** Those of the whole server first, then by key in natural order. */
  list(): SilenceReport[] {
    const now = this.#clock.now();
    return [...this.#silences.values()]
      .flat()
      .map(({ key, phase, from }) => ({ key, phase, active: from <= now }))
      .sort((a, b) => compareNatural(a.key ?? '', b.key ?? ''));
  }

  /** No alarm rings any more, and none keeps the process alive. What is silent stays so. */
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

/** Whether one is silent whenever the other is. */
function covers(one: Extent, other: Extent): boolean {
  return one.from <= other.from && (one.phase === undefined || one.phase === other.phase);
}
