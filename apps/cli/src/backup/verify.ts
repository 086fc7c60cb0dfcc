import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { historyRecord, RollbackDetector, rollbackDetectorKey, SynodError, type NodeId } from '@synod/kernel';
import { fromReplica1 } from '@synod/replica/migration';
import { configurationKey, generationKey, storeIn, unfinishedStoreIn } from '@synod/server';
import { Inspection, isLocked, TemporaryRoom } from '@synod/storage';
import type { Mended } from '@synod/storage/internal/mending';
import { ledger } from '@synod/paxos-server/internal/backup';
import { registers } from '@synod/register-server/internal/backup';
import { replica } from '@synod/replica/internal/backup';
import { counted } from '@synod/kernel/internal/narrator';
import {
  allKeys,
  corrupt,
  type Contents,
  type RepairableFault,
  type Image,
  type System,
} from '@synod/server/internal/backup';
import { withTemporaryDirectory } from '../files/undo.js';
import { readBackup, type Backup } from './backup-file.js';

/** What a sound backup or data directory holds. */
export interface Report extends Contents {
  readonly cluster: string;
  readonly system: System['name'];
  /** Whose stores it holds. */
  readonly servers: readonly NodeId[];
  /** The faults of a data directory that need no operator. Absent if there are none. */
  readonly findings?: readonly RepairableFault[];
}

/** The report on a backup file. */
export type BackupReport = Report & Pick<Backup, 'id' | 'time'>;

/** The store in a data directory. */
export interface Disk extends Image {
  readonly generation: string | undefined;
  /** The disks that name its founding. Empty in a store of an earlier release. */
  readonly founding: readonly string[];
  /** What opening the copy has mended, and earlier opens of the store. */
  readonly mended: Mended;
}

/** Checks a backup file or a data directory, and changes nothing. Rejects with `SynodError` `corrupt` if it is damaged. */
export async function verify(path: string): Promise<Report> {
  if (!(await stat(path).catch(() => undefined))?.isDirectory()) return readBackup(path, checkBackup);
  return readDisks([path], async (disks) => {
    const disk = disks[0]!;
    const report = await checkImages(disks, true);
    const findings = [...oldValuesIn(disk), ...((await systemOf(disks).findFaults?.(disk)) ?? [])];
    return findings.length > 0 ? { ...report, findings } : report;
  }).catch(adviseOnDamage);
}

/** Adds advice to an error about a damaged data directory, whose damage may hide what kind of store it has. */
export function adviseOnDamage(error: unknown): never {
  if (!(error instanceof SynodError && error.code === 'corrupt')) throw error;
  const advice =
    'Keep the directory. Restore a single-node store from its last backup ' +
    '(`synod restore FILE --data DIR --bump-revision 1000000000`), ' +
    'and replace a server of a cluster: see docs/operating/replacing.md';
  throw new SynodError('corrupt', `${error.message}. ${advice}`, { cause: error });
}

function oldValuesIn({ mended: { keys, isReported } }: Disk): RepairableFault[] {
  if (keys.length === 0) return [];
  const records = counted(keys.length, 'record');
  const message = isReported
    ? `LevelDB had brought back old values of ${records}, and the server has repaired them`
    : `LevelDB has brought back old values of ${records}; the server repairs them when it starts`;
  return [{ kind: 'old-values', isMended: isReported, message, names: keys }];
}

/** Checks that a backup can be restored. Rejects with `SynodError` `corrupt`. */
export async function checkBackup({ id, time, images }: Backup): Promise<BackupReport> {
  return { id, time, ...(await checkImages(images, false)) };
}

/** Decodes every record, and checks that they fit together. Rejects with `SynodError` `corrupt`. */
export async function checkImages(images: readonly Image[], mayLackHistory: boolean): Promise<Report> {
  const system = systemOf(images);
  for (const image of images) {
    for await (const [key, bytes] of image.scan(allKeys)) {
      if (key === rollbackDetectorKey) new RollbackDetector({ disk: '', incarnation: 0n, recovered: 0 }, bytes);
      else if (key === historyRecord.key) historyRecord.decode(bytes);
      else if (key !== configurationKey && key !== generationKey) system.codec.decode(key, bytes);
    }
  }
  const servers = [...new Set(images.map(({ server }) => server))];
  return { cluster: images[0]!.cluster, system: system.name, servers, ...(await system.check(images, mayLackHistory)) };
}

/** Throws `SynodError` if this version does not know the format of the images. */
export function systemOf([image]: readonly Image[]): System {
  if (!image) throw corrupt('the backup holds no store');
  const system = [ledger, registers, replica].find(({ format }) => format === image.format);
  if (system) return system;
  throw new SynodError('config', `the store of ${image.server} has the unknown format "${image.format}"`);
}

/** Like `readCopies`, for data directories whose servers must be stopped. */
export async function readDisks<T>(directories: readonly string[], use: (disks: Disk[]) => Promise<T>): Promise<T> {
  for (const directory of directories) {
    if (!(await isLocked(storeIn(directory)))) continue;
    throw new SynodError('config', `the store in ${storeIn(directory)} is in use: stop its server first`);
  }
  return readCopies(directories, use);
}

/** The room in the system's temporary directory for copies of these data directories. */
export function roomForCopies(directories: readonly string[]): Promise<TemporaryRoom> {
  return TemporaryRoom.measure(directories.map((directory) => storeIn(directory)));
}

/** Opens temporary copies of the stores in data directories, and passes them to `use`. */
export async function readCopies<T>(
  directories: readonly string[],
  use: (disks: Disk[]) => Promise<T>,
  sharedRoom?: TemporaryRoom,
): Promise<T> {
  const room = sharedRoom ?? (await roomForCopies(directories));
  return withTemporaryDirectory(async (temporary) => {
    const opened: Inspection[] = [];
    try {
      const disks: Disk[] = [];
      for (const directory of directories) {
        if (existsSync(unfinishedStoreIn(directory))) throw corrupt(`the restore into ${directory} has not finished`);
        const store = await Inspection.openWithin(storeIn(directory), temporary, room);
        opened.push(store);
        disks.push(await diskOf(store));
      }
      return await use(disks);
    } finally {
      for (const store of opened) await store.close();
    }
  });
}

async function diskOf(store: Inspection): Promise<Disk> {
  const { cluster, node: server, format } = store.identity;
  const [configuration = '', generation] = [configurationKey, generationKey].map((key) => {
    const bytes = store.get(key);
    return bytes && new TextDecoder().decode(bytes);
  });
  const { founding } = historyRecord.decode(store.get(historyRecord.key));
  const { mended } = store;
  const disk = { cluster, server, format, generation, founding, mended, scan: store.scan.bind(store) };
  // An unfinished upgrade names the old format too.
  if (!format.includes('replica-1')) return disk;
  const founders = configuration.split(' ').map((id) => ({ id, address: '' }));
  await fromReplica1(server, founders, () => {}).run(store.copy);
  return { ...disk, format: replica.format };
}
