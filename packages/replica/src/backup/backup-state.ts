// For a restore that changes the application's state: replays a backup, and stores the changed state as a snapshot.
import { createHash } from 'node:crypto';
import type { ClusterServer } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { advance, firstHead, multiKeys, type Head, type MultiRecord } from '@synod/paxos/multi';
import type { Image, NewStore } from '@synod/server/internal/backup';
import { Results } from '../apply/results.js';
import { unpackBatch } from '../encoding/commands.js';
import type { VersionTag } from '../encoding/version-tag.js';
import type { Codec } from '../options.js';
import { chunksOf, longestLog, recordsOf, renewed, storeNoteOf, type Log } from './backup-log.js';

const chunkBytes = 512 << 10;
const snapshotId = 1;

/** A state to store as a snapshot: `write` yields its bytes, in the format of the application's `version`. */
export interface Snapshot {
  readonly version: string;
  readonly write: () => AsyncIterable<Uint8Array>;
}

/** A state machine whose commands have no ids, and whose `apply` never throws. */
interface Replayed<Command> {
  apply(command: Command, position: { readonly index: number }): unknown;
  restore(data: AsyncIterable<Uint8Array>): Promise<void>;
}

/**
 * Returns the oldest application version that the options listed when the longest log's metadata record (`StoreNote`)
 * was created. Undefined if there is no such record, as in a store of release 0.2.0.
 */
export async function versionIn(images: readonly Image[]): Promise<VersionTag | undefined> {
  return (await storeNoteOf(await longestLog(images)))?.unnamed;
}

/**
 * Restores the snapshot of the longest log into an empty state machine, and applies the later commands. Rejects with
 * whatever the machine or the codec throws.
 */
export async function replayInto<Command>(
  images: readonly Image[],
  machine: Replayed<Command>,
  codec: Codec<Command>,
): Promise<void> {
  const log = await longestLog(images);
  const { current } = log;
  if (current) await machine.restore(chunksOf(log, current.reserved, current.chunks));
  const included = current?.head.height ?? 0;
  for await (const [, record] of recordsOf(log)) {
    if (record.type !== 'block' || record.block.height <= included) continue;
    let { index } = record.block;
    for (const batch of record.block.batches) {
      if (batch.hasIds) throw new SynodError('config', 'its commands have ids, so only a server can replay them');
      const { command } = unpackBatch<Command>(batch);
      for (let at = 0; at < batch.count; at++) {
        index++;
        machine.apply(command(at, codec), { index });
      }
    }
  }
}

/**
 * Fills a new store with the given state, as a snapshot at the log's last height. No blocks are stored, so a server
 * that joins later must take that snapshot, and cannot replay its way to the unchanged state.
 */
export async function fillWithState(
  images: readonly Image[],
  founders: readonly ClusterServer[],
  snapshot: Snapshot,
  store: NewStore<MultiRecord>,
): Promise<void> {
  const log = await longestLog(images);
  const hash = createHash('sha256');
  let chunks = 0;
  let bytes = 0;
  const addAll = async (parts: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> => {
    for await (const part of parts) {
      for (let at = 0; at < part.length; at += chunkBytes) {
        const data = part.subarray(at, at + chunkBytes);
        store.put(multiKeys.chunk(snapshotId, chunks), { type: 'chunk', data });
        hash.update(data);
        chunks++;
        bytes += data.length;
        await store.pace();
      }
    }
  };
  // Write the library's part of the snapshot without the old `SavedLibraryState`, whose digests would contradict the
  // changed state.
  await addAll([new Results().save(snapshot.version)]);
  const reserved = chunks;
  await addAll(snapshot.write());

  const head = renewed(await lastHeadOf(log), firstHead(founders).config);
  const current = { id: snapshotId, head, chunks, reserved, bytes, checksum: hash.digest('hex') };
  const first = head.height + 1;
  store.put(multiKeys.snapshots, { type: 'snapshots', current, lastId: snapshotId, first, garbage: [], drafts: [] });
  store.put(multiKeys.log, { type: 'log', head, promised: log.promised, accepted: undefined, applied: head.height });
  const fields = await storeNoteOf(log);
  if (fields) store.put(multiKeys.note(0), { type: 'note', text: JSON.stringify({ ...fields, library: undefined }) });
}

async function lastHeadOf(log: Log): Promise<Head> {
  let { head } = log;
  for await (const [, record] of recordsOf(log)) {
    if (record.type === 'block' && record.block.height > head.height) head = advance(head, record.block);
  }
  // Give an empty log the height 1. At height 0, a joining server would think itself current, and fetch no snapshot.
  return head.height === 0 ? { ...head, height: 1 } : head;
}
