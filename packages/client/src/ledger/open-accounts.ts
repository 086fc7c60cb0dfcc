import { SynodError } from '@synod/kernel';
import type { NewAccount } from '@synod/ledger';
import { Backoff } from '../calls/backoff.js';
import type { Deadline } from '../calls/deadline.js';
import { pause } from '../calls/pause.js';
import { isPassing } from '../calls/retry.js';
import type { ClientCore } from '../client-core.js';

/** Accounts per request, which stays below 2 MiB with the longest names. */
const batchSize = 4000;
/** How long one server may take before the next one is asked. Longer than a server waits for a majority. */
const turnMs = 4000;

/**
 * Opens accounts at one server after the other until the deadline, which is safe because only the first opening of a
 * name has an effect. Returns them as they exist. `server` restricts it to that server.
 */
export async function openAccounts(
  core: ClientCore,
  accounts: readonly NewAccount[],
  deadline: Deadline,
  server: string | undefined,
): Promise<NewAccount[]> {
  const chosen = server === undefined ? undefined : await core.servers.named(server, deadline);
  const backoff = new Backoff();
  const opened: NewAccount[] = [];
  let definite = true;
  let problem: SynodError | undefined;
  for (let turn = 0; opened.length < accounts.length;) {
    core.servers.discover();
    const links = core.servers.all;
    const { calls } = chosen ?? links[turn % links.length]!;
    try {
      const batch = accounts.slice(opened.length, opened.length + batchSize);
      opened.push(...(await calls.ledger.openAccounts(batch, deadline.rest(turnMs))));
      definite = false;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      definite &&= error.definite;
      const isAbsence = error.code === 'unavailable' || error.code === 'deadline';
      if (!problem || !isAbsence) problem = error;
      const mayPass = isAbsence || isPassing(error) || error.code === 'no_quorum' || error.code === 'replaced';
      if (mayPass) await pause(deadline.rest(backoff.next()).timeoutMs, deadline.signal, core.closed).catch(() => {});
      // A try that has no time to be answered would turn a definite refusal into an unknown outcome.
      if (!mayPass || !deadline.allowsRetry(performance.now()))
        throw new SynodError(problem.code, problem.message, { definite, cause: problem });
      turn++;
    }
  }
  return opened;
}
