import type { NodeId } from '@synod/kernel';
import type { ServerLink } from './server-link.js';
import type { Servers } from './servers.js';

/** The operation for which a server is chosen. */
export interface Chooser {
  /** The servers at which the operation is already in flight. */
  readonly busy: readonly { readonly link: ServerLink }[];
  /** The replicas of which the server needs a majority. */
  readonly replicas?: readonly NodeId[];
  /** Called for a server that is skipped because it failed earlier. */
  passOver(link: ServerLink, now: number): void;
}

/**
 * Returns the index in `nodes` of the server to try next, or -1 if none is left. It searches round robin from `first`,
 * skips servers where the operation is in flight, and prefers those that have not failed and have a majority.
 */
export function choose(
  nodes: readonly NodeId[],
  first: number,
  servers: Pick<Servers, 'at'>,
  chooser: Chooser,
  now: number,
): number {
  let failed: ServerLink | undefined;
  let lastResort = -1;
  for (let i = 0; i < nodes.length; i++) {
    const place = (first + i) % nodes.length;
    const link = servers.at(nodes[place]!);
    if (!link || (chooser.busy.length > 0 && chooser.busy.some((one) => one.link === link))) continue;
    if (link.health.isGood && !link.health.refusal(chooser.replicas)) {
      if (failed) chooser.passOver(failed, now);
      return place;
    }
    failed ??= link;
    if (lastResort < 0) lastResort = place;
  }
  return lastResort;
}
