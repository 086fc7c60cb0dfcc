// Decides which cluster a backup becomes, from the flags of `synod restore` or `synod recover`.
import { createHash } from 'node:crypto';
import { loadCluster, type Cluster } from '@synod/cluster';
import { SynodError, type NodeId } from '@synod/kernel';
import { isKeyValueStore, restoredStore } from '@synod/kv/internal/restored-store';
import { planReplica, replica } from '@synod/replica/internal/backup';
import { alone } from '@synod/server/internal/alone';
import type { Image, NewCluster } from '@synod/server/internal/backup';
import { newInstanceId } from '@synod/server/internal/instance-store';
import { systemOf } from './verify.js';

export interface PlanChoices {
  /** The file that describes the new cluster. Without one, the result is a key-value store that runs alone. */
  readonly config?: string | undefined;
  readonly id?: NodeId | undefined;
  /** The file may name another cluster than the backup does. */
  readonly rename?: boolean;
  /** How much to raise the revision of a key-value store. Default 0. */
  readonly bumpRevision?: number | undefined;
}

export interface Plan {
  readonly cluster: NewCluster<unknown>;
  /** The revision at which a key-value store starts, if it was raised. */
  readonly revision: number | undefined;
  /** What the operator must know before the start, one line each. */
  readonly warnings: readonly string[];
}

const tokensGoBack =
  "the store goes back to the backup's revision, so locks will hand out fencing tokens again that they have handed out " +
  'before. To keep tokens rising and end older watches, repeat this with --bump-revision 1000000000 for every server';

/** Rejects with `SynodError` `config` if the choices do not suit the images. */
export async function planOf(images: readonly Image[], choices: PlanChoices): Promise<Plan> {
  const { config, bumpRevision = 0 } = choices;
  if (!(await isKeyValueStore(images))) {
    return { cluster: await planOther(images, choices), revision: undefined, warnings: [] };
  }
  const cluster = config === undefined ? loneStore(images, choices) : await loadCluster(config);
  // A store that runs alone has no name of its own, so there is none to mistake.
  const hasTwoNames = config !== undefined && images[0]!.cluster !== alone.cluster;
  if (hasTwoNames) requireName(images, cluster.id, choices);
  const isBumped = bumpRevision > 0;
  const isRenamed = cluster.id !== images[0]!.cluster;
  const store = isBumped || isRenamed ? await restoredStore(images, bumpRevision) : undefined;
  return {
    cluster: planReplica(images, cluster, store),
    revision: isBumped ? store!.revision : undefined,
    warnings: isBumped ? [] : [tokensGoBack],
  };
}

/** Servers of different generations refuse each other, and those with different bumps or variants have different states. */
export function generationOf(
  backupId: string,
  { bumpRevision = 0 }: PlanChoices,
  { variant }: Plan['cluster'],
): string {
  const difference = bumpRevision > 0 ? bumpRevision : variant;
  if (difference === undefined) return backupId;
  return createHash('sha256').update(`${backupId}+${difference}`).digest('hex').slice(0, backupId.length);
}

/** For a ledger, registers, and the replica of any other application. */
async function planOther(images: readonly Image[], choices: PlanChoices): Promise<NewCluster<unknown>> {
  const { config, rename, bumpRevision = 0 } = choices;
  const system = systemOf(images);
  const what = `the data belongs to the ${system.name} "${images[0]!.cluster}"`;
  if (config === undefined) throw wrong(`--config and --id are required: ${what}, and not to a key-value store`);
  if (bumpRevision > 0) throw wrong(`--bump-revision: only a key-value store has revisions, and ${what}`);
  if (rename && system.name !== replica.name) {
    throw wrong(`--rename: only a replica or a key-value store can take another name, and ${what}`);
  }
  const cluster = await system.plan(images, config);
  requireName(images, cluster.id, choices);
  return cluster;
}

function loneStore(images: readonly Image[], { id, rename }: PlanChoices): Pick<Cluster, 'id' | 'servers'> {
  if (rename) throw wrong('--rename: needs --config, which has the new name');
  const wasAlone = images[0]!.cluster === alone.cluster;
  if (id !== undefined && !wasAlone) {
    // If each server of a cluster became a store of its own, their data would part ways.
    const advice = 'Add it for a server of a cluster, or leave --id out to make a single-node store';
    throw wrong(`--id: needs --config. ${advice}`);
  }
  return { id: alone.cluster, servers: [{ id: id ?? newInstanceId(), address: alone.address, admin: undefined }] };
}

function requireName(images: readonly Image[], name: string, { config, rename }: PlanChoices): void {
  const { cluster: oldName, format } = images[0]!;
  if (name === oldName || rename) return;
  const advice =
    format === replica.format ? '. If that is intended, `synod restore --rename` gives it the new name' : '';
  throw wrong(`${config} describes cluster "${name}", but the data belongs to "${oldName}"${advice}`);
}

function wrong(message: string): SynodError {
  return new SynodError('config', message);
}
