import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError } from '@synod/kernel';
import { abortWith } from './arguments.js';

/** Node fires a timer at once if it is set for longer than this. */
const longestTimerMs = 2 ** 31 - 1;

/** Rejects with `cancelled` when one of the signals is aborted. */
export async function pause(ms: number, given: AbortSignal | undefined, closed: AbortSignal): Promise<void> {
  const either = new AbortController();
  const { signal } = either;
  const undo = [abortWith(either, given), abortWith(either, closed)];
  try {
    let leftMs = ms;
    while (leftMs > longestTimerMs) {
      await sleep(longestTimerMs, undefined, { signal });
      leftMs -= longestTimerMs;
    }
    await sleep(leftMs, undefined, { signal });
  } catch {
    const who = closed.aborted ? 'the client was closed' : 'cancelled by the caller';
    throw new SynodError('cancelled', `${who} before anything was sent`);
  } finally {
    for (const each of undo) each();
  }
}
