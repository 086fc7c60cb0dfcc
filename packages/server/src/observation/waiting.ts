// Explains to the operator why a server has not been admitted to its cluster yet, and what to do about it. The
// explanation suits every kind of server, because it needs no state of the application. It rests on the server's
// options, its missing links, and what the servers have said about their disks in the handshakes of their links.
import type { HistoryClaim, NodeId } from '@synod/kernel';

export interface Wait {
  readonly self: NodeId;
  /**
   * The disk, cluster id and role that this server and its peers have last announced. A peer that has asked to join
   * with an empty disk is left out while it is unreachable.
   */
  readonly claims: ReadonlyMap<NodeId, HistoryClaim>;
  /**
   * The peers that this server waits for because their links are down. The caller leaves out those that share no data
   * with this server (`Application.mayHaveOtherId`).
   */
  readonly missing: readonly NodeId[];
  /**
   * How this server enters the cluster: as one of the configured servers, with the option `join`, or with
   * `replacement`.
   */
  readonly entry: 'configured' | 'join' | 'replacement';
  /**
   * This server's peer address, for the command that the explanation suggests. Undefined if the option `listen` is set.
   */
  readonly address: string | undefined;
  /** See `Progress.possibleCause`. */
  readonly possibleCause?: string | undefined;
}

export function explainWait({ self, claims, missing, entry, address = 'HOST:PORT', possibleCause }: Wait): string {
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
  // A cluster id does not prove that the first start is over. Restored register servers get one, and become voters, as
  // soon as a majority has met, but still wait for the rest.
  const isFirstStart = !hasServed || claims.get(self)?.view?.role === 'voter';
  const hint = possibleCause === undefined || isFirstStart ? '' : `. ${possibleCause}`;
  if (missing.length === 0)
    return `${self} is waiting for its peers to record its disk, or is copying their data${hint}`;
  const names = missing.join(', ');
  const subject = isFirstStart ? 'the first start of a cluster' : 'a new disk';
  const start = `start ${names} with the same configuration, or if that is done, check the address and the network`;
  const mayLackBackup = isFirstStart && isRestored(claims);
  const restore = `restore the same backup for ${names} unless that is done, and ${start}`;
  const step = mayLackBackup ? `${unlessRestoredAlone(self, claims)}${restore}` : start;
  return `${self} is waiting for ${names}, because ${subject} needs more than a majority: ${step}${hint}`;
}

/**
 * Returns the initial members that were started with `join` or `replacement`. They wait for a running cluster, while
 * the others wait for them to bootstrap it.
 */
function initialMembersThatJoin(claims: Wait['claims']): NodeId[] {
  const isJoiner = (claim: HistoryClaim | undefined): boolean => claim?.view?.role === 'empty joiner';
  const bootstrapping = [...claims.values()].filter((claim) => !isJoiner(claim));
  const initialMembers = new Set(bootstrapping.flatMap(({ view }) => view?.members ?? []));
  return [...initialMembers].filter((id) => isJoiner(claims.get(id)));
}

function isRestored(claims: Wait['claims']): boolean {
  return [...claims.values()].some(({ generation }) => generation !== undefined);
}

/**
 * The words before the advice to restore the peers. If only S3 was restored, by mistake, while S1 and S2 go on serving,
 * that advice would destroy their newer writes. S3 cannot tell this from a restore that has not reached them yet.
 */
function unlessRestoredAlone(self: NodeId, claims: Wait['claims']): string {
  if (claims.get(self)?.generation === undefined) return '';
  const step = `treat the disk of ${self} as lost (docs/operating/replacing.md#a-lost-disk)`;
  return `if the cluster still serves without ${self} and should keep its data, restore no other server, and ${step}. Otherwise `;
}

function blockedFirstStart(blockers: readonly NodeId[], claims: Wait['claims']): string {
  const names = blockers.join(', ');
  // `replaceServer` recognises this state by the words after the comma, so they must not change.
  const cause = `${names} started empty with --join or --replacement, which needs a cluster that has served`;
  if (isRestored(claims)) {
    const step = `Restore the same backup for ${names} into an empty directory, and restart ${names} on that`;
    return `the first start of the restored cluster: ${cause}. ${step}`;
  }
  return `the first start of the cluster: ${cause}. Restart ${names} without that option, on an empty directory`;
}
