// What a server answers when it cannot serve. Go's client resumes a stream after `UNAVAILABLE`, except for `no leader`.
import { SynodError } from '@synod/kernel';
import { catchingUp, EtcdError, refusalOf, statusOf, stopped } from '../protocol/errors.js';
import type { KvNode } from '../node/kv-node.js';
import type { Port } from './serve-request.js';

/** Why clients must not see the node's state, if so. */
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
  // An instance that joins afresh had its majority on an earlier disk.
  return node.isJoining ? statusOf(catchingUp) : end;
}
