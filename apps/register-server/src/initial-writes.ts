import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError } from '@synod/kernel';
import type { EventLog } from '@synod/server';
import type { TokenManager } from '@synod/tokens';

/** The delay between attempts to write the initial values while there is no majority. */
const againMs = 500;

/**
 * Writes the configured name and domain to those of this node's tokens that were never written. These are ordinary
 * writes, retried until a majority responds.
 */
export async function writeInitial(tokens: TokenManager, events: EventLog, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      return await tokens.writeInitial({ signal });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (signal.aborted) return;
      events.add('debug', 'initial-write-waits', `initial token values are not written yet: ${error.message}`);
      await sleep(againMs, undefined, { signal }).catch(() => {});
    }
  }
}
