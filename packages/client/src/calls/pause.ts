import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError } from '@synod/kernel';

/** Rejects with `cancelled` when one of the signals is aborted. */
export async function pause(ms: number, given: AbortSignal | undefined, closed: AbortSignal): Promise<void> {
  const signal = given ? AbortSignal.any([given, closed]) : closed;
  try {
    await sleep(ms, undefined, { signal });
  } catch {
    const who = closed.aborted ? 'the client was closed' : 'cancelled by the caller';
    throw new SynodError('cancelled', `${who} before anything was sent`);
  }
}
