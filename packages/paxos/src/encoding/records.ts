import { keyPart, SynodError, type ByteReader, type ByteWriter, type NodeId } from '@synod/kernel';
import type { Ballot } from '../ballot.js';
import {
  readBallot,
  readBlock,
  readEntry,
  writeBallot,
  writeBlock,
  writeEntry,
  type Block,
  type Entry,
  type ValueCodec,
} from '../block.js';
import type { Member } from '../membership/member.js';

/**
 * The admission state of a disk. `new`: not known to enough peers yet. `replacement`: waits for the block that names
 * it. `established`: votes, until a block names another disk.
 */
export type MemberState = 'new' | 'established' | 'replacement';

/** What Paxos keeps on disk. */
export type PaxosRecord<T> =
  /** The highest round this server may have made a ballot with. */
  | { readonly kind: 'round'; readonly round: number }
  | { readonly kind: 'promised'; readonly ballot: Ballot; readonly height: number }
  | { readonly kind: 'accepted'; readonly ballot: Ballot; readonly block: Block<T> }
  /** The end of the committed chain. */
  | { readonly kind: 'head'; readonly height: number; readonly hash: string; readonly time?: number | undefined }
  /** The sequence number of the last committed entry of the server that the record's key names. */
  | { readonly kind: 'owner'; readonly sequence: number }
  | EntryRecord<T>
  | { readonly kind: 'block'; readonly block: Block<T> }
  /** The identity of this disk. */
  | { readonly kind: 'identity'; readonly identity: string; readonly standing: MemberState }
  /** The identity of a peer's disk. */
  | { readonly kind: 'peer'; readonly identity: string }
  /**
   * The range of blocks that this server has skipped with a snapshot, and has yet to fetch. `hash` is the hash of block
   * `to`.
   */
  | { readonly kind: 'missing'; readonly from: number; readonly to: number; readonly hash: string }
  /** The current disk and address of a replaced server, according to the chain. */
  | ({ readonly kind: 'member' } & Member);

/**
 * A *run*: consecutive entries of the local log that are stored as one record. `entry` is the newest one, and `before`
 * links to the earlier ones. The record's key holds the sequence number with which the run began.
 */
export interface EntryRecord<T> {
  readonly kind: 'entry';
  readonly entry: Entry<T>;
  readonly before?: EntryRecord<T>;
}

/** Returns the entries of a record, oldest first. */
export function entriesOf<T>(record: EntryRecord<T>): Entry<T>[] {
  const entries: Entry<T>[] = [];
  for (let at: EntryRecord<T> | undefined = record; at; at = at.before) entries.push(at.entry);
  return entries.reverse();
}

/** The storage key of each record. A server loads all records at its start, except `block` and `overtaken`. */
export const paxosKeys = {
  round: 'state/paxos/round',
  promised: 'state/paxos/promised',
  accepted: 'state/paxos/accepted',
  head: 'state/paxos/head',
  missing: 'state/paxos/missing',
  identity: 'state/paxos/identity',
  owner: (owner: NodeId) => `state/paxos/owner/${keyPart(owner)}`,
  peer: (peer: NodeId) => `state/paxos/peer/${keyPart(peer)}`,
  member: (server: NodeId) => `state/paxos/member/${keyPart(server)}`,
  entry: (sequence: number) => `state/log/${hex(sequence)}`,
  block: (height: number) => `block/${hex(height)}`,
  /**
   * A block that this server had accepted when a snapshot made it skip that height. It is kept because it may be the
   * chosen block.
   */
  overtaken: (height: number) => `overtaken/${hex(height)}`,
};

/** The node whose name ends this key. */
export function nodeOfKey(key: string): NodeId {
  return decodeURIComponent(key.slice(key.lastIndexOf('/') + 1));
}

/** Parses the sequence number at the end of a key that `paxosKeys.entry` has made. */
export function sequenceOfKey(key: string): number {
  return parseInt(key.slice(key.lastIndexOf('/') + 1), 16);
}

/** The range of keys a server reads at start. */
export const liveKeys = { from: 'state/', to: 'state0' } as const;

const kinds = [
  'round',
  'promised',
  'accepted',
  'head',
  'owner',
  'entry',
  'block',
  'identity',
  'peer',
  'missing',
  'member',
  'dated-head',
] as const;
/** A state is stored as its index in this list, so the order must not change. */
const memberStates: readonly MemberState[] = ['new', 'established', 'replacement'];

/** Writes a record as a kind number and its fields. */
export function writePaxosRecord<T>(writer: ByteWriter, record: PaxosRecord<T>, codec: ValueCodec<T>): void {
  const isDatedHead = record.kind === 'head' && record.time !== undefined;
  writer.number(kinds.indexOf(isDatedHead ? 'dated-head' : record.kind));
  switch (record.kind) {
    case 'round':
      writer.number(record.round);
      break;
    case 'promised':
      writeBallot(writer, record.ballot);
      writer.number(record.height);
      break;
    case 'accepted':
      writeBallot(writer, record.ballot);
      writeBlock(writer, record.block, codec);
      break;
    case 'head':
      writer.number(record.height).text(record.hash);
      if (record.time !== undefined) writer.number(record.time);
      break;
    case 'owner':
      writer.number(record.sequence);
      break;
    case 'entry':
      for (const entry of entriesOf(record)) writeEntry(writer, entry, codec);
      break;
    case 'block':
      writeBlock(writer, record.block, codec);
      break;
    case 'identity':
      writer.text(record.identity).number(memberStates.indexOf(record.standing));
      break;
    case 'peer':
      writer.text(record.identity);
      break;
    case 'missing':
      writer.number(record.from).number(record.to).text(record.hash);
      break;
    case 'member':
      writer.number(record.height).text(record.disk).text(record.address).number(record.sequence);
      break;
  }
}

/**
 * Decodes one record. `reader` must hold nothing after it, because an `entry` record is read up to the end of the
 * bytes.
 */
export function readPaxosRecord<T>(reader: ByteReader, codec: ValueCodec<T>): PaxosRecord<T> {
  const kind = kinds[reader.number()];
  if (kind === undefined) return damaged('unknown kind');
  switch (kind) {
    case 'round':
      return { kind, round: reader.number() };
    case 'promised':
      return { kind, ballot: readBallot(reader), height: reader.number() };
    case 'accepted':
      return { kind, ballot: readBallot(reader), block: readBlock(reader, codec) };
    case 'head':
      return { kind, height: reader.number(), hash: reader.text() };
    case 'dated-head':
      return { kind: 'head', height: reader.number(), hash: reader.text(), time: reader.number() };
    case 'owner':
      return { kind, sequence: reader.number() };
    case 'entry': {
      let run: EntryRecord<T> = { kind, entry: readEntry(reader, codec) };
      while (reader.hasMore) run = { kind, entry: readEntry(reader, codec), before: run };
      return run;
    }
    case 'block':
      return { kind, block: readBlock(reader, codec) };
    case 'identity':
      return {
        kind,
        identity: reader.text(),
        standing: memberStates[reader.number()] ?? damaged('unknown member state'),
      };
    case 'peer':
      return { kind, identity: reader.text() };
    case 'missing':
      return { kind, from: reader.number(), to: reader.number(), hash: reader.text() };
    case 'member':
      return { kind, height: reader.number(), disk: reader.text(), address: reader.text(), sequence: reader.number() };
  }
}

function damaged(what: string): never {
  throw new SynodError('corrupt', `stored record is damaged: ${what}`);
}

/** Fixed width, so that the order of keys is the order of numbers. */
function hex(number: number): string {
  return number.toString(16).padStart(14, '0');
}
