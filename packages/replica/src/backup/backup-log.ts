// Reads the log in a backup, or in the copy of a data directory.
import { createHash } from 'node:crypto';
import { compareBallots, noBallot, sameBallot } from '@synod/paxos';
import {
  firstHead,
  multiKeys,
  multiRecordCodec as codec,
  type Block,
  type Config,
  type Head,
  type MultiRecord,
} from '@synod/paxos/multi';
import { corrupt, recordsIn, type DecidedBlocks, type Image } from '@synod/server/internal/backup';
import type { StoreNoteFields } from '../apply/store-note.js';
import { diverged } from '../comparison/findings.js';

/** Describes the log in one server's store: its first block, its head and its snapshot. `image` gives the records. */
export interface Log extends Omit<MultiRecord<'log'>, 'type'>, Pick<MultiRecord<'snapshots'>, 'current' | 'first'> {
  readonly image: Image;
}

/**
 * Returns a batch, or a watermark (which identifies a server's last batch in the log), with its session set to 0. A
 * session numbers the starts of a server, and the restored disks count theirs from 1 again, so their new batches must
 * not look older than those in the backup.
 */
export function inSession0<T extends { readonly session: number }>(old: T): T {
  return { ...old, session: 0 };
}

/** Returns a head for the restored cluster: with the new members, and with all earlier batches moved to session 0. */
export function renewed(head: Head, config: Config): Head {
  return { ...head, config, watermarks: head.watermarks.map(inSession0) };
}

/**
 * Yields the blocks, their notes (see `apply/replay-check.ts`) and the chunks of the snapshot, and throws `corrupt` if
 * the blocks or chunks are incomplete or do not fit together. A last block that was only accepted is included, because
 * a majority may have accepted it too.
 */
export async function* recordsOf(log: Log): AsyncGenerator<[string, MultiRecord]> {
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
    // Keep the notes of the blocks that are still stored, and the note at height 0, which is the store's metadata.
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

/** Returns the longest log in these stores. Among equally long ones, it prefers one whose server has not diverged. */
export async function longestLog(images: readonly Image[]): Promise<Log> {
  const logs = await Promise.all(images.map(readLog));
  logs.sort((a, b) => compareLength(b, a));
  const [first] = logs as [Log];
  for (const log of logs) {
    if (compareLength(log, first) === 0 && (await divergenceIn(log)) === undefined) return log;
  }
  return first;
}

function compareLength(a: Log, b: Log): number {
  return a.head.height - b.head.height || compareBallots(a.accepted ?? noBallot, b.accepted ?? noBallot);
}

/**
 * Describes how this store's server has diverged from its peers. Undefined unless the store holds a final verdict (see
 * `comparison/comparison.ts`).
 */
export async function divergenceIn(log: Pick<Log, 'image'>): Promise<string | undefined> {
  const note = await storeNoteOf(log);
  const { verdict, isFinal } = note?.library?.comparison ?? {};
  return verdict && isFinal ? diverged(log.image.server, verdict).message : undefined;
}

export async function readLog(image: Image): Promise<Log> {
  const empty = { head: firstHead([]), promised: noBallot, accepted: undefined, applied: 0 };
  let log: Log = { image, ...empty, current: undefined, first: 1 };
  for await (const [, record] of recordsIn(image, multiKeys.live.from, codec)) {
    if (record.type === 'log' || record.type === 'snapshots') log = { ...log, ...record };
  }
  return log;
}

/**
 * Reads the decided blocks of a store. A block is identified by its time as well as its ballot, because a server whose
 * disk was rolled back can use a ballot again.
 */
export async function decidedBlocks(image: Image): Promise<DecidedBlocks> {
  const { head, first, current } = await readLog(image);
  const idOf = ({ ballot, time }: Block | Head): string => `${ballot.round} ${ballot.server} ${time}`;
  return {
    height: head.height,
    async idAt(height) {
      if (height === head.height) return idOf(head);
      if (height === current?.head.height) return idOf(current.head);
      // A record below `first` awaits deletion, and may be a block that was only accepted.
      if (height < first) return undefined;
      for await (const [, record] of recordsIn(image, multiKeys.block(height), codec)) {
        if (record.type === 'block') return idOf(record.block);
      }
      return undefined;
    },
  };
}

/** The chunks of the log's snapshot, from `from` up to but excluding `to`. */
export async function* chunksOf({ image, current }: Log, from: number, to: number): AsyncGenerator<Uint8Array> {
  const range = { from: multiKeys.chunk(current!.id, from), to: multiKeys.chunk(current!.id, to) };
  for await (const [key, bytes] of image.scan(range)) {
    const record = codec.decode(key, bytes);
    if (record.type === 'chunk') yield record.data;
  }
}

/** Reads the store's metadata record, the note at height 0. Releases up to 0.2.0 wrote none. */
export async function storeNoteOf({ image }: Pick<Log, 'image'>): Promise<StoreNoteFields | undefined> {
  for await (const [, record] of recordsIn(image, multiKeys.note(0), codec)) {
    if (record.type === 'note') return JSON.parse(record.text) as StoreNoteFields;
  }
  return undefined;
}
