// The pause of a job. It lasts while the key `run-once/paused/JOB` exists.
import { keysOf } from '../protocol/requests.js';
import { untilEvents } from '../protocol/scans.js';
import { isTime } from './schedule/ticks.js';
import type { RecordStore } from './record-store.js';

/** This is stored as JSON, so later releases may only add fields. */
export interface Pause {
  /** In Unix milliseconds, on the operator's clock. */
  readonly since: number;
}

/** Any value pauses the job, also one that somebody has put by hand. */
export function parsePause(value: string): Pause {
  try {
    const { since } = JSON.parse(value) as Pause;
    if (isTime(since)) return { since };
  } catch {
    // It is no JSON, or has another shape.
  }
  return { since: 0 };
}

/** Resolves when the key is absent. Only a job that is paused and has a waiting run pays for this watch. */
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
