// Decides which disk faults a simulated cluster of registers must withstand. Faults beyond its guarantees are not
// injected.
import type { NodeId } from '@synod/kernel';
import { forgetfulFaults, type Fault } from '@synod/simulator';
import type { Excuse } from './answers.js';
import { nodeAt, type Place } from './place.js';
import type { RegisterCluster } from './register-cluster.js';

type DiskFault = Extract<Fault, { node: NodeId }>;

/**
 * Decides whether a scheduled fault is injected. A skipped fault is counted under its reason (an *excuse*), so that too
 * many skips are noticed.
 */
export function allowFault(fault: Fault, cluster: RegisterCluster): boolean {
  if (!forgetfulFaults.includes(fault.kind) || !('node' in fault)) return true;
  const node = nodeAt(fault.node);
  const excuse = excuseFor(fault, cluster);
  if (excuse) {
    cluster.excuse(excuse);
    return false;
  }
  const overlaps = cluster.nodes.some((other) => other !== node && cluster.isRecovering(other));
  if (overlaps) cluster.answers.overlapping = (cluster.answers.overlapping ?? 0) + 1;
  cluster.strike(node);
  return true;
}

/**
 * The reason why this fault is beyond the guarantees (docs/internals/disks.md), or undefined if the cluster must
 * withstand it.
 */
function excuseFor(fault: DiskFault, cluster: RegisterCluster): Excuse | undefined {
  const node = nodeAt(fault.node);
  // Some nodes cannot be expected to recover by themselves: one in a group of two whose other node was replaced, one
  // that a layout may leave without keys, and one that the operator has replaced before.
  const needsOperator = cluster.mustLast(node) || !cluster.isSettled(node) || cluster.wasReplaced(node);
  if (needsOperator) return 'a fault would take a disk that only the operator can renew';
  if (takesLastDisk(node, cluster)) return 'a fault would take the last disk of a replica set';
  return isDetectable(fault, cluster) ? undefined : 'peers could not detect an outdated disk';
}

/**
 * Whether losing this node's disk would leave a replica set with no intact disk. Its keys would then look as if never
 * written.
 */
function takesLastDisk(node: NodeId, cluster: RegisterCluster): boolean {
  const isWithoutDisk = (replica: NodeId): boolean => replica === node || cluster.isRecovering(replica);
  return cluster.replicaSets.some((replicas) => replicas.includes(node) && replicas.every(isWithoutDisk));
}

/** Whether, after this fault, the peers could still detect every disk that has lost writes. */
function isDetectable(fault: DiskFault, cluster: RegisterCluster): boolean {
  const places = cluster.nodes.map((node) => cluster.placeOf(node));
  const others = places.filter((place) => place !== fault.node);
  // Another node runs on an outdated disk. If this node lost its records too, it would accept that disk, and copy from
  // it.
  if (others.some((place) => cluster.isToBeGivenUp(place))) return false;
  if (fault.kind === 'swapped-disk') return isSwapDetectable(fault.node, places, cluster);
  if (fault.kind !== 'lying-fsync') return true;
  const isAnyRecovering = cluster.nodes.some((node) => cluster.isRecovering(node));
  return !isAnyRecovering && cluster.simulation.isRollbackDetected(fault.node, fault.kept, places);
}

/**
 * Whether the peers can detect that the node at `swapped` runs on the wrong disk. The simulator has already mounted
 * that disk.
 */
function isSwapDetectable(swapped: Place, places: readonly Place[], cluster: RegisterCluster): boolean {
  const { simulation } = cluster;
  const others = places.filter((place) => place !== swapped);
  if (cluster.isReplacing) return false;
  // Swapped disks must not make up a majority of the cluster's nodes.
  const maySwapAtOnce = places.length < 5 ? 1 : 2;
  if (others.filter((place) => simulation.disk(place).swapped).length >= maySwapAtOnce) return false;
  const isBackup = simulation.disk(swapped).cut;
  if (!isBackup) return true;
  // A peer with an empty disk cannot tell that the backup is outdated. That peer would accept the backup, and later
  // refuse the node's own disk.
  if (others.some((place) => cluster.isRecovering(nodeAt(place)))) return false;
  const running = simulation.nodes.filter((place) => simulation.isUp(place) || simulation.isCrashed(place));
  return simulation.isKnownOutdated(swapped, [...places, ...running]);
}
