// Chooses the error of a server that cannot serve. The choice matters, because etcd's Go client resumes a stream after
// any `UNAVAILABLE` status except `no leader`.
import { SynodError } from '@synod/kernel';
import { catchingUp, EtcdError, refusalOf, statusOf, stopped } from '../protocol/errors.js';
import type { KvNode } from '../node/kv-node.js';
import type { Port } from './serve-request.js';

/**
 * Returns the error for clients if the node's state must not be read: it has diverged, is catching up, or is being
 * imported.
 */
export function whyClosed(node: KvNode): Error | undefined {
  if (node.whyDiverged) return new EtcdError('diverged');
  if (node.isJoining) return catchingUp;
  return node.isImporting ? new EtcdError('importing') : undefined;
}

/** The status that ends a stream or a wait. Only a running member that has lost its majority says `no leader`. */
export function endStatus({ node, hadMajority }: Port, error: unknown): ReturnType<typeof statusOf> {
  const end = statusOf(error);
  const isNoLeader = error instanceof SynodError && refusalOf(error) === 'noLeader';
  if (!isNoLeader) return end;
  if (!hadMajority) return statusOf(catchingUp);
  const { replica } = node;
  const { id, members } = replica.status();
  if (replica.isStopping || !members.some((member) => member.id === id)) return statusOf(stopped);
  // `hadMajority` may date from before this instance rejoined the cluster with an empty disk. It then reports that it
  // is catching up.
  return node.isJoining ? statusOf(catchingUp) : end;
}
