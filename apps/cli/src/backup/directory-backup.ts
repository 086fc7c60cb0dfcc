import { SynodError } from '@synod/kernel';
import { divergenceIn, replica, votersIn } from '@synod/replica/internal/backup';
import type { Image } from '@synod/server/internal/backup';
import { writeBackup, writeDisks, type Backup, type Output } from './backup-file.js';
import type { TakenBackup } from './take-backup.js';
import { adviseOnDamage, checkBackup, readCopies, roomForCopies, systemOf, type Disk } from './verify.js';

/**
 * Writes a backup from the data directory of a replica or a key-value store, whether its server runs or not. It changes
 * nothing there, and takes no lock. Rejects with `SynodError`, and writes no file, if the store is absent, damaged or diverged.
 */
export async function backUpDirectory(directory: string, path: string): Promise<TakenBackup> {
  let omissions: string[] = [];
  const room = await roomForCopies([directory]);
  const write = (output: Output): Promise<void> => {
    const writeCopies = async (disks: Disk[]): Promise<void> => {
      omissions = await omissionsOf(disks[0]!, directory);
      await writeDisks(output, disks);
    };
    return readCopies([directory], writeCopies, room);
  };
  const check = async (backup: Backup): Promise<TakenBackup> => ({
    ...(await checkBackup(backup)),
    omissions,
    skipped: [],
  });
  return writeBackup(path, write, check, room).catch(adviseOnDamage);
}

/** Only a sole voter is certain to have every acknowledged write. Rejects for a disk that cannot stand for its cluster. */
async function omissionsOf(disk: Image, directory: string): Promise<string[]> {
  const { name } = systemOf([disk]);
  if (name !== replica.name) {
    const advice = 'use --connect, or synod recover if the cluster has lost its majority';
    throw new SynodError('config', `${directory} holds only one server's part of the ${name}: ${advice}`);
  }
  const divergence = await divergenceIn({ image: disk });
  if (divergence !== undefined) throw new SynodError('diverged', divergence);
  const voters = await votersIn(disk);
  if (voters.length === 0) {
    throw new SynodError('config', `${directory} holds no data: ${disk.server} has not joined its cluster yet`);
  }
  if (voters.every((voter) => voter === disk.server)) return [];
  return [`acknowledged writes that ${disk.server} had not received; --connect asks a majority, and misses none`];
}
