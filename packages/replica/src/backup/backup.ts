import { loadCluster, type Cluster, type ClusterServer } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { advance, firstHead, multiKeys, multiRecordCodec as codec, type MultiRecord } from '@synod/paxos/multi';
import { counted } from '@synod/kernel/internal/narrator';
import { type Image, type NewCluster, type NewStore, type System } from '@synod/server/internal/backup';
import { format } from '../encoding/format.js';
import {
  decidedBlocks,
  divergenceIn,
  inSession0,
  longestLog,
  readLog,
  recordsOf,
  renewed,
  storeNoteOf,
  type Log,
} from './backup-log.js';
import { fillWithState, type Snapshot } from './backup-state.js';

export { divergenceIn } from './backup-log.js';
export { replayInto, versionIn, type Snapshot } from './backup-state.js';

/**
 * Checks and restores the backups of a replica. A restored log keeps its heights and commands, but loses its changes of
 * membership, so the new servers appear to be its initial members. Otherwise a server that joins later would replay the
 * old changes, and conclude that the new servers have been removed.
 */
export const replica: System<MultiRecord> = {
  name: 'replica',
  format,
  codec,
  risk: 'acknowledged commands that these servers had not received; their heights and indexes will be used again',

  async check(images) {
    const log = await longestLog(images);
    let commands = log.current?.head.index ?? 0;
    for await (const [, record] of recordsOf(log)) {
      if (record.type !== 'block') continue;
      commands = record.block.batches.reduce((sum, { count }) => sum + count, record.block.index);
    }
    const doubts = await doubtsAbout(log, images);
    return { summary: counted(commands, 'command'), omissions: [], ...(doubts.length > 0 && { doubts }) };
  },

  async findFaults(image) {
    const message = await divergenceIn({ image });
    return message === undefined ? [] : [{ kind: 'diverged', isMended: false, message, names: [] }];
  },

  decidedBlocks,

  async plan(images, configFile) {
    return planReplica(images, await loadCluster(configFile));
  },
};

/**
 * Describes the cluster to restore from these backups, and how to fill the store of each of its servers.
 *
 * @param snapshot - Writes a state that takes the place of the whole log. Without it, the log is kept.
 */
export function planReplica(
  images: readonly Image[],
  { id, servers }: Pick<Cluster, 'id' | 'servers'>,
  snapshot?: Snapshot,
): NewCluster<MultiRecord> {
  return {
    id,
    servers: servers.map((server) => server.id),
    configuration: format,
    fill: (_server, store) =>
      snapshot ? fillWithState(images, servers, snapshot, store) : fill(images, servers, store),
  };
}

/** The voters as of a store's last committed block. The list may be empty for a server that has yet to join. */
export async function votersIn(image: Image): Promise<string[]> {
  const { head } = await readLog(image);
  return head.config.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

/**
 * Returns warnings if the state of the server with the longest log may be wrong. Rejects with `SynodError` `diverged`
 * if that server is known to have diverged, and one of the other stores has not.
 */
async function doubtsAbout(log: Log, images: readonly Image[]): Promise<string[]> {
  const { server } = log.image;
  const note = await storeNoteOf(log);
  if (note?.library?.comparison.isDisputed) {
    return [`the state of ${server} may be wrong: servers differed, and no majority said which one is right`];
  }
  if ((await divergenceIn(log)) === undefined) return [];
  const problem = `${server} has diverged from the other servers`;
  const verdicts = await Promise.all(images.map((image) => divergenceIn({ image })));
  if (!verdicts.includes(undefined)) return [`${problem}, so its state is probably wrong`];
  const advice = 'Leave its directory out, which loses the last commands that only it has, or name it alone';
  throw new SynodError('diverged', `${problem}, but has the longest log, so all would get its state. ${advice}`);
}

async function fill(
  images: readonly Image[],
  founders: readonly ClusterServer[],
  store: NewStore<MultiRecord>,
): Promise<void> {
  const log = await longestLog(images);
  const { promised, applied, first, current } = log;
  const { config } = firstHead(founders);
  let head = renewed(log.head, config);
  for await (const [key, record] of recordsOf(log)) {
    if (record.type === 'block') {
      const block = { ...record.block, batches: record.block.batches.map(inSession0), members: undefined };
      if (block.height > head.height) head = advance(head, block);
      store.put(key, { type: 'block', block });
    } else store.put(key, record);
    await store.pace();
  }
  const snapshot = {
    current: current && { ...current, head: renewed(current.head, config) },
    lastId: current?.id ?? 0,
  };
  store.put(multiKeys.snapshots, { type: 'snapshots', ...snapshot, first, garbage: [], drafts: [] });
  store.put(multiKeys.log, { type: 'log', head, promised, accepted: undefined, applied });
}
