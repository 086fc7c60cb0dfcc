import type { NodeId } from '@synod/kernel';
import type { Progress } from '@synod/server/embed';
import type { ReplicaNode } from '../node/replica-node.js';
import { maxReadyLag } from '../node/service-log.js';

/** Collects the replica's figures and problems for the server's health probes and metrics. */
export function progressOf(
  node: Pick<
    ReplicaNode<never, never>,
    'status' | 'counts' | 'mismatch' | 'whyDiverged' | 'versionOverview' | 'refusals'
  >,
  responds: (member: NodeId) => boolean,
  machineWarning?: string,
): Progress {
  const { id, leader, hasMajority, members, height, lag, snapshot, problem, divergence } = node.status();
  const { rounds, leaderChanges, snapshots } = node.counts;
  const roles = { voter: 0, joining: 0, learner: 0 };
  for (const { role } of members) roles[role]++;
  const warnings = [node.whyDiverged === undefined ? divergence?.message : undefined, machineWarning];
  return {
    // The leader must also respond to this server. Over a one-way link, a follower hears a leader that it cannot reach.
    hasMajority: hasMajority && (leader === undefined || responds(leader)),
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
