import type { NodeId } from '@synod/kernel';
import type { Progress } from '@synod/server/embed';
import type { ReplicaNode } from '../node/replica-node.js';
import { maxReadyLag } from '../node/service-log.js';

type Routed = Pick<ReplicaNode<never, never>, 'status'> & { readonly nextHop?: NodeId | undefined };

/**
 * The verdict of the health probes and metrics: whether the replica has a majority, and the next server on its route to
 * the leader responds. Over a one-way link, a follower hears a leader that it cannot reach.
 */
export function reachesMajority(node: Routed, responds: (member: NodeId) => boolean): boolean {
  const { leader, hasMajority } = node.status();
  return hasMajority && (leader === undefined || responds(node.nextHop ?? leader));
}

/** Collects the replica's figures and problems for the server's health probes and metrics. */
export function progressOf(
  node: Routed &
    Pick<ReplicaNode<never, never>, 'counts' | 'mismatch' | 'whyDiverged' | 'versionOverview' | 'refusals'>,
  responds: (member: NodeId) => boolean,
  machineWarning?: string,
): Progress {
  const { id, leader, members, height, lag, snapshot, problem, divergence } = node.status();
  const { rounds, leaderChanges, snapshots } = node.counts;
  const roles = { voter: 0, joining: 0, learner: 0 };
  for (const { role } of members) roles[role]++;
  const warnings = [node.whyDiverged === undefined ? divergence?.message : undefined, machineWarning];
  return {
    hasMajority: reachesMajority(node, responds),
    problem:
      node.mismatch?.message ??
      node.whyDiverged ??
      problem ??
      (lag > maxReadyLag ? `${id} is catching up: it is ${lag} blocks behind` : undefined),
    warning: warnings.filter((text) => text !== undefined).join('; ') || undefined,
    refusals: node.refusals,
    divergence: divergence ?? { verdict: 'none' },
    versions: node.versionOverview,
    height,
    lag,
    rounds,
    leader: { id: leader, changes: leaderChanges },
    isLearner: members.some((member) => member.id === id && member.role !== 'voter'),
    members: roles,
    snapshots: { count: snapshots, height: snapshot?.height ?? 0, bytes: snapshot?.bytes ?? 0 },
  };
}
