// Says what a server that takes no part yet is waiting for, and which step ends the wait. It is the same for all systems,
// because it reads only what the servers have claimed about their disks when they linked.
import type { HistoryClaim, NodeId } from '@synod/kernel';

export interface Wait {
  readonly self: NodeId;
  /** The claims of this server and of the peers that it has met. */
  readonly claims: ReadonlyMap<NodeId, HistoryClaim>;
  /** The peers to which it has no link. */
  readonly missing: readonly NodeId[];
  /** How it asks for its place: as one of the configured servers, with `join`, or with `replacement`. */
  readonly entry: 'configured' | 'join' | 'replacement';
  /** Its peer address, if it knows that. */
  readonly address: string | undefined;
}

export function explainWait({ self, claims, missing, entry, address = 'HOST:PORT' }: Wait): string {
  const hasServed = [...claims.values()].some(({ founding }) => founding.length > 0);
  const blockers = hasServed ? [] : initialMembersThatJoin(claims);
  if (blockers.length > 0) return `${self} is waiting for ${blockedFirstStart(blockers, claims)}`;

  const otherwise = hasServed
    ? 'If most disks are lost, use `synod recover` (docs/operating/backups.md#a-lost-majority)'
    : `If the cluster has never served, start its initial members without --${entry}`;
  if (entry === 'replacement') {
    const command = `\`synod cluster replace ${self} ${address}\``;
    return `${self} is waiting to be accepted as a replacement: run ${command} while a majority is up. ${otherwise}`;
  }
  if (entry === 'join') {
    return `${self} is waiting to join: it must reach a leader, and its id and address must be free. ${otherwise}`;
  }
  if (missing.length === 0) return `${self} is waiting for its peers to record its disk, or is copying their data`;
  const names = missing.join(', ');
  // Restored register servers take a cluster id as soon as a majority has met, but still wait for the rest.
  const isFirstStart = !hasServed || claims.get(self)?.view?.role === 'voter';
  const subject = isFirstStart ? 'the first start of a cluster' : 'a new disk';
  const start = `start ${names} with the same configuration, or if that is done, check the address and the network`;
  const mayLackBackup = isFirstStart && isRestored(claims);
  const step = mayLackBackup ? `restore the same backup for ${names} unless that is done, and ${start}` : start;
  return `${self} is waiting for ${names}, because ${subject} needs more than a majority: ${step}`;
}

/** The servers that ask the cluster to accept them, while the others need them to bootstrap it. */
function initialMembersThatJoin(claims: Wait['claims']): NodeId[] {
  const isJoiner = (claim: HistoryClaim | undefined): boolean => claim?.view?.role === 'empty joiner';
  const bootstrapping = [...claims.values()].filter((claim) => !isJoiner(claim));
  const initialMembers = new Set(bootstrapping.flatMap(({ view }) => view?.members ?? []));
  return [...initialMembers].filter((id) => isJoiner(claims.get(id)));
}

function isRestored(claims: Wait['claims']): boolean {
  return [...claims.values()].some(({ generation }) => generation !== undefined);
}

function blockedFirstStart(blockers: readonly NodeId[], claims: Wait['claims']): string {
  const names = blockers.join(', ');
  const cause = `${names} started empty with --join or --replacement, which needs a cluster that has served`;
  if (isRestored(claims)) {
    const step = `Restore the same backup for ${names} into an empty directory, and restart ${names} on that`;
    return `the first start of the restored cluster: ${cause}. ${step}`;
  }
  return `the first start of the cluster: ${cause}. Restart ${names} without that option, on an empty directory`;
}
