// Decides which disk faults the simulator may inject, by ruling out those that the ledger does not claim to survive.
import { quorumSize, type NodeId } from '@synod/kernel';
import { forgetfulFaults, type Fault } from '@synod/simulator';
import type { Excuse } from './excuses.js';
import type { SimulatedBank } from './simulated-bank.js';

/**
 * Returns the reason to skip a disk fault, or undefined if the ledger must survive it. A server that loses its disk
 * stops serving, so a majority must keep theirs. A disk that has lost writes is shut out only if peers remember one of
 * those writes, so an undetectable loss is skipped too.
 */
export function excuseFor(fault: Fault, bank: SimulatedBank): Excuse | undefined {
  if (!forgetfulFaults.includes(fault.kind) || !('node' in fault)) return undefined;
  const { servers, firm, simulation } = bank;
  const { swapped, cut } = simulation.disk(fault.node);
  if (fault.kind === 'swapped-disk' && cut) {
    return isBackupDetectable(fault.node, bank) ? undefined : 'peers could not detect an outdated disk';
  }
  // While a server runs on a backup, no peer may lose data: with an empty disk, that peer would accept the backup, and
  // later refuse the server's real disk.
  if (bank.runsBackup && !(swapped && cut)) return 'peers could not detect an outdated disk';
  const others = firm.filter((server) => server !== fault.node);
  // Count the healthy servers (`firm`) that remain, assuming that the fault hits one of them. For `swapped-disk`, the
  // simulator mounts the other disk before it calls this function, so `firm` already reflects the fault.
  const left = fault.kind === 'swapped-disk' ? others.length : firm.length - 1;
  if (left < quorumSize(servers.length)) return 'a fault would leave no majority of the disks';
  const isUndetected = fault.kind === 'lying-fsync' && !simulation.isRollbackDetected(fault.node, fault.kept, firm);
  return isUndetected ? 'peers could not detect an outdated disk' : undefined;
}

/** Whether all other servers run on their own disks, and remember a write that the mounted backup lacks. */
function isBackupDetectable(swapped: NodeId, bank: SimulatedBank): boolean {
  const { servers, firm, simulation } = bank;
  const others = firm.filter((server) => server !== swapped).map((server) => bank.nodeOf(server));
  const isAlone = simulation.nodes.every((node) => node === swapped || !simulation.disk(node).swapped);
  const areAllFirm = others.length === servers.length - 1 && bank.allReplaced;
  return isAlone && areAllFirm && simulation.isKnownOutdated(swapped, others);
}
