import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { ByteWriter, SynodError, type NodeId, type RecordCodec } from '@synod/kernel';
import { configurationKey, generationKey, storeIn, unfinishedStoreIn } from '@synod/server';
import { LevelStorage, syncPath } from '@synod/storage';
import { whenFree } from '@synod/storage/internal/portable-files';
import type { Image, NewCluster, NewStore } from '@synod/server/internal/backup';
import { makeDirectory, remove, undoOnFailure, type Undo } from '../files/undo.js';
import { readBackup, writeBackup, writeDisks } from './backup-file.js';
import { generationOf, planOf, type Plan, type PlanChoices } from './plan.js';
import { readSurvivors } from './survivors.js';
import { checkBackup, checkImages, systemOf, type BackupReport, type Report } from './verify.js';

/** One write of a restore holds about this many bytes. */
const writeBytes = 1 << 20;
const backupName = 'recovered.backup';

/** What all stores of a new cluster are made from. */
interface Founding {
  readonly images: readonly Image[];
  readonly cluster: NewCluster<unknown>;
  readonly generation: string;
}

/** The result of `synod restore` and `synod recover`. */
export interface Restored extends BackupReport, Pick<Plan, 'revision' | 'warnings'> {
  /** The new data directories, by server. */
  readonly directories: Readonly<Record<NodeId, string>>;
  /** The name of the new cluster. `cluster` is that of the old one. */
  readonly restoredAs: string;
  /** The same on all servers of the new cluster. */
  readonly generation: string;
}

/**
 * Makes the data directory of one server of a new cluster from a backup file. Rejects with `SynodError`: `corrupt` if the
 * file is damaged, `config` if the choices do not suit it or the directory is not empty.
 */
export async function restore(file: string, directory: string, choices: PlanChoices): Promise<Restored> {
  const { config, id } = choices;
  if (config !== undefined && id === undefined) {
    throw new SynodError('config', `--id is required with --config: name the server whose directory ${directory} is`);
  }
  await requireEmpty(directory);
  return readBackup(file, async (backup) => {
    const report = await checkBackup(backup);
    const { cluster, revision, warnings } = await planOf(backup.images, choices);
    const server = id ?? cluster.servers[0]!;
    if (!cluster.servers.includes(server)) {
      throw new SynodError('config', `--id: ${config} has no server "${server}", only ${cluster.servers.join(', ')}`);
    }
    const generation = generationOf(backup.id, choices, cluster);
    await undoOnFailure((undo) => createStore({ images: backup.images, cluster, generation }, server, directory, undo));
    return { ...report, directories: { [server]: directory }, restoredAs: cluster.id, generation, revision, warnings };
  });
}

/**
 * Makes the data directories of all servers of a new cluster, under `out`, from the surviving ones of an old cluster, and
 * for registers also from its backups. Those stay unchanged. Rejects like {@link restore}.
 *
 * @param confirm - Receives what survived and what may be lost, before anything is written. It rejects to stop the recovery.
 */
export async function recover(
  survivors: readonly string[],
  choices: PlanChoices,
  out: string,
  confirm: (report: Report) => Promise<void>,
): Promise<Restored> {
  await requireEmpty(out);
  return readSurvivors(survivors, async ({ images: disks, servers, backups }) => {
    const found = { ...(await checkImages(disks, false)), servers };
    await planOf(disks, choices);
    const exceptions = backups.map(({ path, time }) => `, except for what ${path} has from before ${time}`);
    const omissions = [systemOf(disks).risk + exceptions.join(''), ...found.omissions];
    await confirm({ ...found, omissions });
    return undoOnFailure((undo) => {
      makeDirectory(out, undo);
      // The new cluster takes its generation from this file, which also lets `restore` make a directory on another machine.
      return writeBackup(
        join(out, backupName),
        (output) => writeDisks(output, disks),
        async (backup) => {
          const { images } = backup;
          const { cluster, revision, warnings } = await planOf(images, choices);
          const generation = generationOf(backup.id, choices, cluster);
          const directories = cluster.servers.map(
            (id) => [id, join(out, id.replace(/[^\p{L}\p{N}.-]|^\./gu, '_'))] as const,
          );
          for (const [server, directory] of directories) {
            await createStore({ images, cluster, generation }, server, directory, undo);
          }
          undo(() => remove(join(out, backupName)));
          return {
            id: backup.id,
            time: backup.time,
            ...found,
            omissions,
            directories: Object.fromEntries(directories),
            restoredAs: cluster.id,
            generation,
            revision,
            warnings,
          };
        },
      );
    });
  });
}

/** A new volume has a `lost+found`. */
async function requireEmpty(directory: string): Promise<void> {
  if (!existsSync(directory) || (await readdir(directory)).every((name) => name === 'lost+found')) return;
  throw new SynodError('config', `${directory} is not empty: move it aside, or name a new directory`);
}

async function createStore(
  { images, cluster, generation }: Founding,
  server: NodeId,
  directory: string,
  undo: Undo,
): Promise<void> {
  const { format, codec } = systemOf(images);
  const unfinished = unfinishedStoreIn(directory);
  await requireEmpty(directory);
  makeDirectory(directory, undo);
  mkdirSync(unfinished); // fails if another restore was quicker
  undo(() => remove(unfinished));
  const identity = { cluster: cluster.id, node: server, format };
  const storage = await LevelStorage.open({ directory: unfinished, identity });
  try {
    const writer = new StoreWriter(storage, codec);
    writer.putBytes(configurationKey, Buffer.from(cluster.configuration));
    writer.putBytes(generationKey, Buffer.from(generation));
    await cluster.fill(server, writer);
    await writer.flush();
    await storage.checkpoint();
  } finally {
    await storage.close();
  }
  await whenFree(() => {
    renameSync(unfinished, storeIn(directory));
    undo(() => remove(storeIn(directory)));
  });
  await syncPath(directory);
}

/** Gathers records into large writes. */
class StoreWriter<R> implements NewStore<R> {
  readonly #storage: LevelStorage;
  readonly #codec: RecordCodec<R>;
  readonly #unwritten = new Map<string, Uint8Array>();
  #bytes = 0;

  constructor(storage: LevelStorage, codec: RecordCodec<R>) {
    this.#storage = storage;
    this.#codec = codec;
  }

  get(key: string): R | undefined {
    const bytes = this.#unwritten.get(key) ?? this.#storage.get(key);
    return bytes && this.#codec.decode(key, bytes);
  }

  put(key: string, record: R): void {
    const writer = new ByteWriter();
    this.#codec.encode(key, record, writer);
    this.putBytes(key, writer.finish());
  }

  putBytes(key: string, value: Uint8Array): void {
    this.#unwritten.set(key, value);
    this.#bytes += key.length + value.length;
  }

  async pace(): Promise<void> {
    if (this.#bytes >= writeBytes) await this.flush();
  }

  flush(): Promise<void> {
    const batch = Array.from(this.#unwritten, ([key, value]) => ({ key, value }));
    this.#unwritten.clear();
    this.#bytes = 0;
    return new Promise((resolve, reject) => this.#storage.write(batch, (error) => (error ? reject(error) : resolve())));
  }
}
