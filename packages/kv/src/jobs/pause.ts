// The pause of a job. It lasts while the key `run-once/paused/JOB` exists.
import { keysOf } from '../protocol/requests.js';
import { untilEvents } from '../protocol/scans.js';
import { isTime } from './schedule/ticks.js';
import type { RecordStore } from './record-store.js';

/** The value of a job's pause key. It is stored as JSON, so later releases may only add fields. */
export interface Pause {
  /** When the pause began, in Unix milliseconds, on the operator's clock. */
  readonly since: number;
}

/** Parses the value of a pause key. Any value pauses the job, so a malformed one gives a pause since time 0. */
export function parsePause(value: string): Pause {
  try {
    const { since } = JSON.parse(value) as Pause;
    if (isTime(since)) return { since };
  } catch {
    // The value is not JSON, or does not have the shape of a pause.
  }
  return { since: 0 };
}

/**
 * Resolves when the pause key is absent, or the worker stops. Calls `onPaused` whenever it finds the key. Only a paused
 * job with a waiting run needs this watch.
 */
export async function untilResumed(store: RecordStore, key: string, onPaused: () => void): Promise<void> {
  const { backend, draining: signal } = store.context;
  while (!signal.aborted) {
    const { kv, revision } = await store.read(key, { signal });
    if (!kv) return;
    onPaused();
    await untilEvents(backend, keysOf(key), revision, signal, (events) =>
      events.some((event) => event.kv!.modRevision > revision),
    );
  }
}
