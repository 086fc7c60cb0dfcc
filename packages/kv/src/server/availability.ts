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

/**
 * Returns the gRPC status with which an error ends a call. Replaces `no leader` if this server has not had a majority
 * yet, is catching up, is stopping or is no member, so that the client tries another server.
 */
export function endStatus({ node, hadMajority }: Port, error: unknown): ReturnType<typeof statusOf> {
  const end = statusOf(error);
  const isNoLeader = error instanceof SynodError && refusalOf(error) === 'noLeader';
  if (!isNoLeader) return end;
  if (!hadMajority) return statusOf(catchingUp);
  const { replica } = node;
  const { id, members } = replica.status();
  if (replica.isStopping || !members.some((member) => member.id === id)) return statusOf(stopped);
  // `hadMajority` stays true when a removed server rejoins the cluster with an empty store, so check `isJoining` too.
  return node.isJoining ? statusOf(catchingUp) : end;
}
