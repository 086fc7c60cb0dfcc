import type { Ballot } from '../ballot.js';
import type { Chain } from '../log/chain.js';
import type { Blocks, Fetch, Snapshot } from '../messages.js';
import type { Membership } from '../membership/membership.js';
import type { Application, Limits } from '../options.js';

/** The parts of a server from which it answers a Fetch. */
interface Sources<T> {
  readonly chain: Chain<T>;
  readonly membership: Pick<Membership<T>, 'all'>;
  readonly limits: Limits;
  readonly application: Pick<Application<T>, 'snapshot'>;
}

/**
 * Answers with a page of blocks, or with a snapshot if the sender is far behind or the first block that it asks for is
 * in `Chain.missing`. If the sender needs every block, or the application has no snapshot to give, the answer is a page
 * even then. The page is empty if this server lacks the first block, and the sender's request then times out.
 */
export function answerToFetch<T>(
  fetch: Fetch,
  { chain, membership, limits, application }: Sources<T>,
  ballot: Ballot,
): Blocks<T> | Snapshot {
  const { height, hash, time, sequences, missing } = chain;
  const isFar = chain.entries - fetch.entries > limits.snapshotEntries;
  const isMissing = missing !== undefined && fetch.height >= missing.from && fetch.height <= missing.to;
  const state = (isFar || isMissing) && !fetch.whole ? application.snapshot() : undefined;
  if (!state) return { type: 'blocks', ballot, height, blocks: chain.page(fetch.height, limits) };
  const members = [...membership.all()];
  return { type: 'snapshot', ballot, height, hash, ...(time !== undefined && { time }), sequences, members, state };
}
