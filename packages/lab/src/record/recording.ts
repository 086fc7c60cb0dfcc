import type { Writable } from 'node:stream';
import { SynodError } from '@synod/kernel';
import { Nemesis, type FaultEvent, type NemesisOptions } from '../nemesis/nemesis.js';
import { Recorder } from './recorder.js';
import { settleAll } from '../settle-all.js';
import { readRecorded, Workload, writeRecorded, type Subject, type WorkloadOptions } from './workload.js';

export interface RecordingOptions extends Omit<WorkloadOptions, 'recorder'> {
  /** Receives the history, and is closed at the end. */
  readonly output: Writable;
  /** Keys that may have a value already. Each is written once before the clients start. */
  readonly used?: readonly string[];
  /** Without it, no faults are injected. */
  readonly nemesis?: Omit<NemesisOptions, 'seed' | 'signal'>;
  /** Further tasks that run until the signal aborts, such as other faults or other recorded clients. */
  readonly beside?: readonly ((signal: AbortSignal, recorder: Recorder) => Promise<void>)[];
  /** Resolves when the servers have settled after the last fault. */
  readonly atRest?: () => Promise<void>;
  /** The subjects that read every key after all faults are healed. Default: the first of `subjects`. */
  readonly last?: readonly Subject[];
}

/**
 * An extra client that reads at a moderate rate until all is healed. It shows whether registers respond while all other
 * clients wait for the single writer of a key.
 */
const lookout = { clients: 1, readShare: 1, perSecond: 20 } as const;

/**
 * Runs clients and a nemesis until the signal aborts, then heals all faults and reads every key once more. Resolves to
 * the fault events when the history is written. Rejects if a fault could not be injected or healed.
 */
export async function record(options: RecordingOptions): Promise<readonly FaultEvent[]> {
  const { output, used = [], nemesis, beside = [], seed } = options;
  const broken = new AbortController();
  const signal = AbortSignal.any([options.signal, broken.signal]);
  const recorder = new Recorder(output);
  const faults: FaultEvent[] = [];
  const log = (event: FaultEvent) => {
    faults.push(event);
    nemesis?.log?.(event);
  };
  const guarded = (part: Promise<void>) =>
    part.catch((error: unknown) => {
      broken.abort();
      throw error;
    });
  try {
    await writeFirst(used, recorder, options);
    const work = [new Workload({ ...options, recorder, signal }).run()];
    for (const more of beside) work.push(more(signal, recorder));
    if (nemesis) work.push(new Nemesis({ ...nemesis, seed, signal, log }).run());
    const over = new AbortController();
    const looking = new Workload({ ...options, ...lookout, recorder, signal: over.signal }).run();
    await settleAll([settleAll(work.map(guarded)).finally(() => over.abort()), guarded(looking)]);
    await options.atRest?.();
    await readLast(recorder, options);
  } finally {
    await recorder.end();
  }
  return faults;
}

/** Overwrites the keys, so that their earlier values cannot appear in the history. */
async function writeFirst(keys: readonly string[], recorder: Recorder, { subjects }: RecordingOptions): Promise<void> {
  const client = recorder.client();
  for (const key of keys) {
    const outcome = await writeRecorded(subjects[0]!, client, key, `first ${key}`);
    if (outcome !== 'ok') throw new SynodError('unavailable', `${key} could not be written before the clients started`);
  }
}

/** Reads every key, so that a lost write is detected even if no client read after it. */
async function readLast(
  recorder: Recorder,
  { subjects, keys, last = subjects.slice(0, 1) }: RecordingOptions,
): Promise<void> {
  const client = recorder.client();
  for (const subject of last) for (const key of keys) await readRecorded(subject, client, key);
}
