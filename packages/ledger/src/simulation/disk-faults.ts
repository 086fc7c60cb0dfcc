// Which faults of disks a simulated ledger must withstand.
import { quorumSize, type NodeId } from '@synod/kernel';
import { forgetfulFaults, type Fault } from '@synod/simulator';
import type { Excuse } from './excuses.js';
import type { SimulatedBank } from './simulated-bank.js';

/**
 * Why nothing is promised under this fault, if that is so. A server without its first disk never serves again, and a
 * majority must. One whose disk has forgotten something is out only if its peers remember what is gone.
 */
export function excuseFor(fault: Fault, bank: SimulatedBank): Excuse | undefined {
  if (!forgetfulFaults.includes(fault.kind) || !('node' in fault)) return undefined;
  const { servers, firm, simulation } = bank;
  const { swapped, cut } = simulation.disk(fault.node);
  if (fault.kind === 'swapped-disk' && cut) {
    return isBackupDetectable(fault.node, bank) ? undefined : 'peers could not detect an outdated disk';
  }
  // A peer with an empty disk would welcome a backup, and then refuse the real disk.
  if (bank.runsBackup && !(swapped && cut)) return 'peers could not detect an outdated disk';
  const others = firm.filter((server) => server !== fault.node);
  // A swapped disk is mounted already, so its server is no longer among the firm ones.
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
