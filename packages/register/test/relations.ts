// The relations between the replicas of one key, which must hold after every step. They show a bug before a read is stale,
// and even if a later write would have hidden it. The walk, the searches and fixed seeds of the simulation use this judge.
import type { NodeId } from '@synod/kernel';
import type { MemberState } from '../src/replica/records.js';
import { isLaterTag, type Tag } from '../src/timestamp.js';

export type Fact =
  /** The fact is durable on the server's disk. */
  | { readonly kind: 'stored'; readonly server: NodeId; readonly tag: Tag }
  | { readonly kind: 'standing'; readonly server: NodeId; readonly standing: MemberState }
  | { readonly kind: 'new disk'; readonly server: NodeId }
  /** A client has written or read this tag. */
  | { readonly kind: 'answered'; readonly tag: Tag | undefined };

interface Replica {
  readonly server: NodeId;
  readonly tag?: Tag;
  /** A new disk is `empty` until it begins to copy. It counts as holding every tag until it has finished. */
  readonly refill?: 'empty' | 'copying' | 'done';
}

export interface Holdings {
  readonly replicas: readonly Replica[];
  readonly answered?: Tag | undefined;
}

export function noHoldings(servers: readonly NodeId[]): Holdings {
  return { replicas: servers.map((server) => ({ server })) };
}

/** Returns the holdings with one more fact, or throws an error that names the broken relation and the servers. */
export function holdingsAfter(before: Holdings, fact: Fact): Holdings {
  const answered = fact.kind === 'answered' && isLaterTag(fact.tag, before.answered) ? fact.tag : before.answered;
  const replicas = before.replicas.map((replica) => replicaAfter(replica, fact));
  const lacking = replicas.filter(({ tag, refill = 'done' }) => refill === 'done' && isLaterTag(answered, tag));
  if (2 * lacking.length >= replicas.length) {
    const servers = lacking.map(({ server }) => server).join(', ');
    throw new Error(`not "a majority holds each answered tag, or a later one": ${servers} lack ${answered?.join(' ')}`);
  }
  return { replicas, answered };
}

function replicaAfter(replica: Replica, fact: Fact): Replica {
  if (fact.kind === 'answered' || fact.server !== replica.server) return replica;
  const { server, tag, refill } = replica;
  if (fact.kind === 'new disk') return { server, refill: 'empty' };
  if (fact.kind === 'stored') {
    if (isLaterTag(tag, fact.tag)) throw new Error(`not "a replica's tag never falls": ${server} stores an older one`);
    return { ...replica, tag: fact.tag };
  }
  if (refill === 'empty' && fact.standing === 'copying') return { ...replica, refill: 'copying' };
  return refill === 'copying' && fact.standing === 'member' ? { ...replica, refill: 'done' } : replica;
}
