import { Fifo, type Time } from '@synod/kernel';
import type { Entry } from '../block.js';
import type { PaxosEffects } from '../options.js';
import { paxosKeys, type EntryRecord } from '../encoding/records.js';

/** A run ends with so many entries, or bytes of values. */
const mostEntries = 64;
const mostBytes = 16 * 1024;

/** The run that the next entry may join. */
interface OpenRun<T> {
  readonly key: string;
  readonly at: Time;
  readonly first: number;
  record: EntryRecord<T> | undefined;
  bytes: number;
}

/**
 * The local log on disk. What is appended at one moment, and so in one turn of the loop, is one record: a store pays for each key.
 * Every step persists the run as far as it goes, so none rests on a later one; of a group the loop writes the last.
 */
export class StoredLog<T> {
  /** The sequence that each run began with, which names it. */
  readonly #firsts = new Fifo<number>();
  #open: OpenRun<T> | undefined;

  /** A run began with this sequence. They come in order. */
  recover(first: number): void {
    this.#firsts.push(first);
  }

  /** `bytes`: about what its value takes. */
  append(entry: Entry<T>, bytes: number, effects: PaxosEffects<T>, now: Time): void {
    const { sequence } = entry;
    let run = this.#open;
    if (run?.at !== now || sequence - run.first >= mostEntries || run.bytes >= mostBytes) {
      run = this.#open = { key: paxosKeys.entry(sequence), at: now, first: sequence, record: undefined, bytes: 0 };
      this.#firsts.push(sequence);
    }
    run.record = { kind: 'entry', entry, before: run.record };
    run.bytes += bytes;
    effects.put(run.key, run.record);
  }

  /** Removes exactly the entries below `first`. `rest`: all others; what stays of a run is written again under the key it had. */
  removeBelow(first: number, rest: Iterable<Entry<T>>, effects: PaxosEffects<T>): void {
    this.#open = undefined;
    const firsts = this.#firsts;
    while ((firsts.at(1) ?? Infinity) <= first) effects.put(paxosKeys.entry(firsts.shift()!), undefined);
    const cut = firsts.at(0)!;
    if (cut === first) return;
    let record: EntryRecord<T> | undefined;
    for (const entry of rest) {
      if (entry.sequence === firsts.at(1)) break;
      record = { kind: 'entry', entry, before: record };
    }
    effects.put(paxosKeys.entry(cut), record);
    if (!record) firsts.shift();
  }
}
