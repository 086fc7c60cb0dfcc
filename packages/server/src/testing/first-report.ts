import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError } from '@synod/kernel';

/** How long `firstReport` waits in total before it fails. */
const timeoutMs = 60_000;

/** The pause before a retry while the server is still starting. */
const againMs = 50;

/** Waits for the first report that satisfies `wanted`. Calls `watch` again while the server is not reachable yet. */
export async function firstReport<R>(
  watch: (options: { signal: AbortSignal }) => AsyncIterable<R>,
  wanted: (report: R) => boolean,
): Promise<R> {
  const signal = AbortSignal.timeout(timeoutMs);
  while (!signal.aborted) {
    try {
      for await (const report of watch({ signal })) if (wanted(report)) return report;
    } catch (error) {
      if (!(error instanceof SynodError && isStarting(error))) throw error;
      await sleep(againMs);
    }
  }
  throw new Error('the server did not come to what was awaited');
}

function isStarting({ code }: SynodError): boolean {
  return code === 'unavailable' || code === 'not_ready';
}
