// Which faults of disks a simulated cluster of registers must withstand. Safety is checked under all that happen.
import type { NodeId } from '@synod/kernel';
import { forgetfulFaults, type Fault } from '@synod/simulator';
import type { Excuse } from './answers.js';
import { nodeAt, type Place } from './place.js';
import type { RegisterCluster } from './register-cluster.js';

type DiskFault = Extract<Fault, { node: NodeId }>;

/** Decides whether a fault happens now. One that is left out is counted as an excuse. */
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

/** Why nothing is promised under this fault (docs/internals/disks.md), if that is so. */
function excuseFor(fault: DiskFault, cluster: RegisterCluster): Excuse | undefined {
  const node = nodeAt(fault.node);
  // A node that may be removed needs no disk, and one whose disk replaced another can only be replaced again.
  const needsOperator = cluster.mustLast(node) || !cluster.isSettled(node) || cluster.wasReplaced(node);
  if (needsOperator) return 'a fault would take a disk that only the operator can renew';
  if (takesLastDisk(node, cluster)) return 'a fault would take the last disk of a replica set';
  return isDetectable(fault, cluster) ? undefined : 'peers could not detect an outdated disk';
}

/** Empty disks that make up a whole replica set take its keys for new ones. */
function takesLastDisk(node: NodeId, cluster: RegisterCluster): boolean {
  const isWithoutDisk = (replica: NodeId): boolean => replica === node || cluster.isRecovering(replica);
  return cluster.replicaSets.some((replicas) => replicas.includes(node) && replicas.every(isWithoutDisk));
}

/** Whether the peers can tell each disk that has forgotten something, after this fault too. */
function isDetectable(fault: DiskFault, cluster: RegisterCluster): boolean {
  const places = cluster.nodes.map((node) => cluster.placeOf(node));
  const others = places.filter((place) => place !== fault.node);
  // An empty disk would welcome a peer's outdated one, and copy from it.
  if (others.some((place) => cluster.isToBeGivenUp(place))) return false;
  if (fault.kind === 'swapped-disk') return isSwapDetectable(fault.node, places, cluster);
  if (fault.kind !== 'lying-fsync') return true;
  const isAnyRecovering = cluster.nodes.some((node) => cluster.isRecovering(node));
  return !isAnyRecovering && cluster.simulation.isRollbackDetected(fault.node, fault.kept, places);
}

/** The other disk is mounted already. */
function isSwapDetectable(swapped: Place, places: readonly Place[], cluster: RegisterCluster): boolean {
  const { simulation } = cluster;
  const others = places.filter((place) => place !== swapped);
  if (cluster.isReplacing) return false;
  // Former disks must not make up a majority of a replica set.
  const maySwapAtOnce = places.length < 5 ? 1 : 2;
  if (others.filter((place) => simulation.disk(place).swapped).length >= maySwapAtOnce) return false;
  const isBackup = simulation.disk(swapped).cut;
  if (!isBackup) return true;
  // A peer with an empty disk would welcome a backup, and then refuse the real disk.
  if (others.some((place) => cluster.isRecovering(nodeAt(place)))) return false;
  const running = simulation.nodes.filter((place) => simulation.isUp(place) || simulation.isCrashed(place));
  return simulation.isKnownOutdated(swapped, [...places, ...running]);
}
