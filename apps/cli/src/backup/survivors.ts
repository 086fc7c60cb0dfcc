// What `synod recover` is given: data directories, and for registers also backups. Timestamps and ballots can only be
// compared within one cluster, so all must be shown to belong to the same.
import { existsSync, statSync } from 'node:fs';
import { historyRecord, RollbackDetector, rollbackDetectorKey, SynodError, type NodeId } from '@synod/kernel';
import { nameInKey, registerKeys } from '@synod/register';
import { groupsAmong, type Group } from '@synod/register/internal/layouts';
import { generationKey } from '@synod/server';
import type { Image } from '@synod/server/internal/backup';
import { readBackup, type Backup } from './backup-file.js';
import { requireNoFork, type NamedLog } from './fork-sides.js';
import { adviseOnDamage, readDisks, systemOf, type Disk } from './verify.js';

type NamedBackup = Backup & { readonly path: string };

export interface Survivors {
  /** The stores of all directories and backups. */
  readonly images: readonly Image[];
  /** The servers whose directories have survived. */
  readonly servers: readonly NodeId[];
  readonly backups: readonly Pick<NamedBackup, 'path' | 'time'>[];
}

/** Opens the stores at these paths, and passes them to `use`. Rejects with `SynodError` `config` or `corrupt`. */
export async function readSurvivors<T>(
  paths: readonly string[],
  use: (survivors: Survivors) => Promise<T>,
): Promise<T> {
  const missing = paths.find((path) => !existsSync(path));
  if (missing !== undefined) throw wrong(`there is no store or backup at ${missing}`);
  const files = paths.filter((path) => statSync(path).isFile());
  const directories = paths.filter((path) => !files.includes(path));
  return readBackups(files, async (backups) => {
    if (directories.length === 0) {
      throw wrong(
        `${files[0]} is a backup, and no data directory is named: if none has survived, use \`synod restore\``,
      );
    }
    return readDisks(directories, async (disks) => {
      await requireOneCluster(disks);
      await requireNoFork(await logsOf(disks, directories));
      for (const backup of backups) await requireBackupOf(disks, backup);
      const images = [...disks, ...backups.flatMap((backup) => backup.images)];
      return use({ images, servers: disks.map(({ server }) => server), backups });
    }).catch(adviseOnDamage);
  });
}

function readBackups<T>([path, ...rest]: readonly string[], use: (backups: NamedBackup[]) => Promise<T>): Promise<T> {
  if (path === undefined) return use([]);
  return readBackup(path, (backup) => readBackups(rest, (others) => use([{ ...backup, path }, ...others])));
}

async function requireOneCluster(disks: readonly Disk[]): Promise<void> {
  const origins = disks.map(({ cluster, format, generation }) => JSON.stringify([cluster, format, generation]));
  if (new Set(origins).size > 1) throw wrong('the directories belong to different clusters');
  const groups = await groupsIn(disks);
  for (const disk of disks) {
    const ofOtherIds = disks.filter(({ founding }) => historyRecord.differ(disk.founding, founding));
    for (const other of ofOtherIds) {
      // Separate groups of registers have a cluster id each, but never a key in common.
      const isOfGroup = groups.get(disk.server)!.has(other.server);
      if (!isOfGroup && !(await haveCommonKey(disk, other))) continue;
      const advice = 'name only those of one, and keep the others';
      throw wrong(`${disk.server} and ${other.server} have different cluster ids: ${advice}`);
    }
  }
  if (new Set(disks.map(({ server }) => server)).size < disks.length) {
    throw wrong('two of the directories belong to the same server: name only the newer one');
  }
}

async function logsOf(disks: readonly Disk[], directories: readonly string[]): Promise<NamedLog[]> {
  const logs: NamedLog[] = [];
  for (const [place, disk] of disks.entries()) {
    const blocks = await systemOf(disks).decidedBlocks?.(disk);
    if (blocks) logs.push({ name: directories[place]!, blocks });
  }
  return logs;
}

async function requireBackupOf(disks: readonly Disk[], { path, images }: NamedBackup): Promise<void> {
  const disk = disks[0]!;
  const system = systemOf(disks).name;
  const advice = 'Leave it out, or use only it with `synod restore`';
  if (system !== 'registers') {
    throw wrong(
      `${path} is a backup, which can be merged with directories of registers, but not of a ${system}. ${advice}`,
    );
  }
  const backedUp = systemOf(images).name;
  const image = images[0]!;
  if (backedUp !== system || image.cluster !== disk.cluster) {
    const difference = `the ${backedUp} "${image.cluster}", and not the registers "${disk.cluster}"`;
    throw wrong(`${path} is a backup of another cluster: it holds ${difference}`);
  }
  const generationBytes = await recordOf(image, generationKey);
  const generation = generationBytes && new TextDecoder().decode(generationBytes);
  if (generation !== disk.generation) {
    const problem = `${path} and the directories are of different generations: one of them is from before a restore`;
    throw wrong(`${problem}, and would bring back writes that the restore has undone. ${advice}`);
  }
  // A backup holds no cluster id. But its servers remember the disks that they have met, and a disk serves one cluster.
  const known = new Set([...disks.flatMap(({ founding }) => founding), ...(await disksMetBy(disks))]);
  const isUnknown = (met: readonly string[]): boolean => !met.some((one) => known.has(one));
  const conclusion = `so it counts as a backup of another cluster with the same name. ${advice}`;
  if (isUnknown(await disksMetBy(images))) {
    throw wrong(`${path} knows none of the disks that the directories know, ${conclusion}`);
  }
  // One group may have bootstrapped again since the backup, while the others have not.
  for (const group of new Set((await groupsIn([...disks, ...images])).values())) {
    const survivors = disks.filter(({ server }) => group.has(server));
    const ofGroup = images.filter(({ server }) => group.has(server));
    const metInBackup = await disksMetBy(ofGroup, group);
    if (survivors.length === 0 || metInBackup.length === 0) continue;
    const knownInGroup = [...survivors.flatMap(({ founding }) => founding), ...(await disksMetBy(survivors, group))];
    if (metInBackup.some((met) => knownInGroup.includes(met))) continue;
    throw wrong(`${path} knows other disks of ${[...group].join(', ')} than the directories do, ${conclusion}`);
  }
}

/** The group of each server, going by the peers that the stores have on record. Other systems are a single group. */
async function groupsIn(images: readonly Image[]): Promise<Map<NodeId, Group>> {
  if (systemOf(images).name !== 'registers') return groupsAmong([images.map(({ server }) => server)]);
  const lists: NodeId[][] = [];
  for (const image of images) {
    const list = [image.server];
    for await (const name of namesIn(image, registerKeys.peer(''))) list.push(name);
    lists.push(list);
  }
  return groupsAmong(lists);
}

async function haveCommonKey(one: Image, other: Image): Promise<boolean> {
  const keys = new Set<string>();
  for await (const key of namesIn(one, registerKeys.cell(''))) keys.add(key);
  for await (const key of namesIn(other, registerKeys.cell(''))) if (keys.has(key)) return true;
  return false;
}

async function* namesIn(image: Image, prefix: string): AsyncGenerator<string> {
  for await (const [key] of image.scan({ from: prefix, to: `${prefix}\x7f` })) yield nameInKey(key);
}

/** The disks that these stores remember: of the servers in `group`, or else of all. */
async function disksMetBy(images: readonly Image[], group?: Group): Promise<string[]> {
  const met: string[] = [];
  for (const image of images) {
    const record = await recordOf(image, rollbackDetectorKey);
    const detector = new RollbackDetector({ disk: '', incarnation: 0n, recovered: 0 }, record);
    met.push(...(group ? [...group].flatMap((server) => detector.disksOf(server)) : detector.disksOf()));
  }
  return met;
}

async function recordOf(image: Image, key: string): Promise<Uint8Array | undefined> {
  for await (const [, bytes] of image.scan({ from: key, to: `${key}\0` })) return bytes;
  return undefined;
}

function wrong(message: string): SynodError {
  return new SynodError('config', message);
}
