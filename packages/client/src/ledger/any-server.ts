import { SynodError, type ErrorCode } from '@synod/kernel';
import type { CallOptions } from '@synod/transport/client';
import { firstAnswer } from '../routing/first-answer.js';
import type { ServerLink } from '../routing/server-link.js';
import type { Servers } from '../routing/servers.js';

/** If no server succeeds, an error with one of these codes is reported: it says more than that others are down. */
const tellingErrors: ReadonlySet<ErrorCode> = new Set(['no_quorum', 'permission_denied']);

/** Makes a read that every server of the ledger can serve, and returns the first answer. */
export async function askAnyServer<T>(
  servers: Servers,
  options: CallOptions,
  ask: (link: ServerLink, options: CallOptions) => Promise<T>,
): Promise<T> {
  servers.discover();
  let telling: SynodError | undefined;
  const noteFailure = (error: unknown): never => {
    if (error instanceof SynodError && tellingErrors.has(error.code)) telling = error;
    throw error;
  };
  try {
    return await firstAnswer(servers.all, options, (link, rest) => ask(link, rest).catch(noteFailure));
  } catch (error) {
    throw telling ?? error;
  }
}
