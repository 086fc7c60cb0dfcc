import { setMaxListeners } from 'node:events';
import { SynodError } from '@synod/kernel';
import type { Outcome, Tag } from '@synod/linearizability';
import { drawIndex, seededRandom } from '@synod/simulator';
import { pause } from './pause.js';
import type { RecordedClient, Recorder } from './recorder.js';
import { settleAll } from '../settle-all.js';

/** Registers as one client sees them. Every call ends in bounded time; what fails, fails with a `SynodError`. */
export interface Subject {
  /** `null`: never written. */
  read(key: string): Promise<{ readonly value: string | null; readonly tag?: Tag }>;
  write(key: string, value: string): Promise<{ readonly tag?: Tag }>;
  /** If it is there, half of the writes use it. Resolves to whether the key held `expected`. */
  compareAndSet?(key: string, expected: string | null, value: string): Promise<boolean>;
}

export interface WorkloadOptions {
  readonly recorder: Recorder;
  /** The subjects are assigned to the clients round robin. */
  readonly subjects: readonly Subject[];
  /** The number of concurrent clients. */
  readonly clients: number;
  readonly keys: readonly string[];
  /** The fraction of operations that are reads, from 0 to 1. */
  readonly readShare: number;
  /** Determines each client's operations and their order. */
  readonly seed: number;
  /** When it aborts, no more operations begin. Those in flight are awaited. */
  readonly signal: AbortSignal;
  /** The limit on operations per second, over all clients. Default: none. */
  readonly perSecond?: number;
}

/** A pause after each failure, so that a server that refuses at once does not flood the history. */
const afterFailureMs = 10;

/** Clients that read and write registers, one operation after the other, and whose history is recorded. */
export class Workload {
  readonly #options: WorkloadOptions;
  readonly #broken = new AbortController();
  readonly #signal: AbortSignal;
  /** By key: the value that was last acknowledged to any client, which the next compare-and-set expects. */
  readonly #latest = new Map<string, string>();
  /** Operations that have ended, by outcome. */
  readonly counts: Record<Outcome, number> = { ok: 0, fail: 0, info: 0 };

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#broken.signal]);
    setMaxListeners(0, this.#signal); // every client may wait for it
  }

  /** Resolves when the last client has ended. Rejects if the history can not be written, or the subject is broken. */
  async run(): Promise<void> {
    const clients = Array.from({ length: this.#options.clients }, (_, client) => this.#work(client));
    await settleAll(
      clients.map((work) =>
        work.catch((error: unknown) => {
          this.#broken.abort();
          throw error;
        }),
      ),
    );
  }

  async #work(client: number): Promise<void> {
    const { recorder, subjects, clients, keys, readShare, seed, perSecond } = this.#options;
    const random = seededRandom(seed, `client ${client}`);
    const recorded = recorder.client();
    const subject = subjects[client % subjects.length]!;
    const intervalMs = perSecond === undefined ? 0 : (1000 * clients) / perSecond;
    let due = performance.now() + (client / clients) * intervalMs;
    for (let n = 1; ; n++) {
      await recorder.drained();
      if (due > performance.now()) await pause(due - performance.now(), this.#signal);
      if (this.#signal.aborted) return;
      due = Math.max(due + intervalMs, performance.now());
      const key = keys[drawIndex(random, keys.length)]!;
      const [draw, value] = [random(), `${client}-${n}`];
      let outcome: Outcome;
      if (draw < readShare) {
        outcome = await readRecorded(subject, recorded, key);
      } else if (subject.compareAndSet) {
        outcome = await (draw < (1 + readShare) / 2
          ? swapRecorded(subject, recorded, key, this.#latest.get(key) ?? null, value)
          : writeRecorded(subject, recorded, key, value));
        if (outcome === 'ok') this.#latest.set(key, value);
      } else {
        outcome = await writeRecorded(subject, recorded, key, value);
      }
      this.counts[outcome]++;
      if (outcome !== 'ok') await pause(afterFailureMs, this.#signal);
    }
  }
}

/** Records a read. A failed read has no effect, so it is always recorded as `fail`. */
export async function readRecorded(subject: Subject, recorded: RecordedClient, key: string): Promise<Outcome> {
  recorded.invoke('read', key, null);
  try {
    const { value, tag } = await subject.read(key);
    recorded.ok(value, tag);
    return 'ok';
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    recorded.fail();
    return 'fail';
  }
}

/** Records a write. `value` must be unique, so that a read identifies the write that it saw. */
export function writeRecorded(
  subject: Subject,
  recorded: RecordedClient,
  key: string,
  value: string,
): Promise<Outcome> {
  return changeRecorded(recorded, key, value, () => subject.write(key, value));
}

/** Records any change of a key as a write of `value`. `null` stands for a deletion. */
export async function changeRecorded(
  recorded: RecordedClient,
  key: string,
  value: string | null,
  change: () => Promise<{ readonly tag?: Tag }>,
): Promise<Outcome> {
  recorded.invoke('write', key, value);
  try {
    const { tag } = await change();
    recorded.ok(value, tag);
    return 'ok';
  } catch (error) {
    return recordFailure(recorded, error);
  }
}

async function swapRecorded(
  subject: Subject,
  recorded: RecordedClient,
  key: string,
  expected: string | null,
  value: string,
): Promise<Outcome> {
  recorded.invoke('cas', key, [expected, value]);
  try {
    const isSwapped = await subject.compareAndSet!(key, expected, value);
    if (isSwapped) recorded.ok([expected, value]);
    else recorded.mismatch();
    return isSwapped ? 'ok' : 'fail';
  } catch (error) {
    return recordFailure(recorded, error);
  }
}

function recordFailure(recorded: RecordedClient, error: unknown): Outcome {
  if (!(error instanceof SynodError)) throw error;
  const outcome = error.definite ? 'fail' : 'info';
  recorded[outcome]();
  return outcome;
}
