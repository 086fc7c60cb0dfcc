import { createHash } from 'node:crypto';
import { loadCluster, type ClusterServer } from '@synod/cluster';
import { compareBallots, noBallot, sameBallot } from '@synod/paxos';
import {
  advance,
  firstHead,
  multiKeys,
  multiRecordCodec as codec,
  type Head,
  type MultiRecord,
} from '@synod/paxos/multi';
import { corrupt, counted, recordsIn, type Image, type NewStore, type System } from '@synod/server/internal/backup';
import { format } from './format.js';

/** The ends of one server's log. */
interface Log extends Omit<MultiRecord<'log'>, 'type'>, Pick<MultiRecord<'snapshots'>, 'current' | 'first'> {
  readonly image: Image;
}

/**
 * The replica. The log keeps its heights and commands, but loses its changes of membership, so it looks as if the new servers
 * had founded it. Otherwise a server that joins later would replay the old members, and take the new ones for former ones.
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
    return { summary: counted(commands, 'command'), omissions: [] };
  },

  async plan(images, configFile) {
    const { id, servers } = await loadCluster(configFile);
    const names = servers.map((server) => server.id);
    return { id, servers: names, configuration: format, fill: (_server, store) => fill(images, servers, store) };
  },
};

/** The voters as of the end of a store's log. A server that has yet to join knows none. */
export async function votersIn(image: Image): Promise<string[]> {
  const { head } = await readLog(image);
  return head.config.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

async function fill(
  images: readonly Image[],
  founders: readonly ClusterServer[],
  store: NewStore<MultiRecord>,
): Promise<void> {
  const log = await longestLog(images);
  const { promised, applied, first, current } = log;
  // New disks count their sessions from 1, so all old batches move to session 0.
  const inSession0 = <T extends { readonly session: number }>(old: T): T => ({ ...old, session: 0 });
  const { config } = firstHead(founders);
  const renewed = (head: Head): Head => ({ ...head, config, watermarks: head.watermarks.map(inSession0) });
  let head = renewed(log.head);
  for await (const [key, record] of recordsOf(log)) {
    if (record.type === 'block') {
      const block = { ...record.block, batches: record.block.batches.map(inSession0), members: undefined };
      if (block.height > head.height) head = advance(head, block);
      store.put(key, { type: 'block', block });
    } else store.put(key, record);
    await store.pace();
  }
  const snapshot = { current: current && { ...current, head: renewed(current.head) }, lastId: current?.id ?? 0 };
  store.put(multiKeys.snapshots, { type: 'snapshots', ...snapshot, first, garbage: [], drafts: [] });
  store.put(multiKeys.log, { type: 'log', head, promised, accepted: undefined, applied });
}

/** The blocks, their notes and the snapshot, checked as they pass. An accepted block is included: it may have been chosen. */
async function* recordsOf(log: Log): AsyncGenerator<[string, MultiRecord]> {
  const { image, head, accepted, first, current } = log;
  const last = head.height + (accepted ? 1 : 0);
  if (first > (current?.head.height ?? 0) + 1) throw corrupt(`the log begins at block ${first}, without a snapshot`);
  let next = first;
  let previous = first === 1 ? noBallot : undefined;
  for await (const [key, record] of recordsIn(image, 'log/', codec)) {
    if (key < multiKeys.block(first) || key > multiKeys.block(last)) continue;
    if (record.type !== 'block' || record.block.height !== next) break;
    const { block } = record;
    const isOtherHead = next === head.height && !sameBallot(block.ballot, head.ballot);
    if (isOtherHead || !sameBallot(block.previous, previous ?? block.previous)) {
      throw corrupt(`block ${next} does not continue the log`);
    }
    [next, previous] = [next + 1, block.ballot];
    yield [key, record];
  }
  if (next <= last) throw corrupt(`block ${next} of ${last} is missing`);
  for await (const entry of recordsIn(image, 'note/', codec)) {
    // The note of block 0 is about the whole store.
    if (entry[0] >= multiKeys.note(first) || entry[0] === multiKeys.note(0)) yield entry;
  }
  if (!current) return;
  const hash = createHash('sha256');
  for await (const [key, record] of recordsIn(image, multiKeys.chunk(current.id, 0).replace(/0+$/, ''), codec)) {
    if (record.type === 'chunk') hash.update(record.data);
    yield [key, record];
  }
  if (hash.digest('hex') !== current.checksum) {
    throw corrupt(`the snapshot of block ${current.head.height} does not match its checksum`);
  }
}

async function longestLog(images: readonly Image[]): Promise<Log> {
  const logs = await Promise.all(images.map(readLog));
  logs.sort((a, b) => b.head.height - a.head.height || compareBallots(b.accepted ?? noBallot, a.accepted ?? noBallot));
  return logs[0]!;
}

async function readLog(image: Image): Promise<Log> {
  const empty = { head: firstHead([]), promised: noBallot, accepted: undefined, applied: 0 };
  let log: Log = { image, ...empty, current: undefined, first: 1 };
  for await (const [, record] of recordsIn(image, multiKeys.live.from, codec)) {
    if (record.type === 'log' || record.type === 'snapshots') log = { ...log, ...record };
  }
  return log;
}
