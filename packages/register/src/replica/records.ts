import { ByteReader, ByteWriter, keyPart, SynodError, type NodeId, type RecordCodec } from '@synod/kernel';
import type { Cell } from './cell.js';
import type { Replacement, StoredLayouts } from '../membership/configuration.js';
import type { Incarnation } from '../membership/incarnation.js';
import type { Timestamp } from '../timestamp.js';

/** What a node keeps on disk. */
export type RegisterRecord =
  | NodeRecord
  /** The identity of a peer's disk, or of one that was superseded. */
  | { readonly kind: 'peer'; readonly identity: Incarnation }
  /** The peer that the key names has confirmed that it has stored this disk's identity. */
  | { readonly kind: 'known' }
  /** Marks a disk that succeeded a lost one, and was filled from the peers. Only releases up to 0.4.0 write this. */
  | { readonly kind: 'healed' }
  /** The writer and replicas of the registers whose cells name this set. */
  | { readonly kind: 'set'; readonly writer: NodeId; readonly replicas: readonly NodeId[] }
  | CellRecord
  /** The latest replacement of the node that the key names. */
  | ({ readonly kind: 'replacement' } & Omit<Replacement, 'node'>);

/**
 * The durable admission state of a node's disk. `membership/membership.ts` describes the transitions.
 *
 * - `member`: the disk serves once its peers know it.
 * - `lost`: the disk has found that it is not the one on record for its node, and must ask to become a replacement.
 * - `waiting`: the disk waits for the operator to admit it, as a replacement or as a new node.
 * - `copying`: a replacement names the disk, which is still copying its data from the peers.
 */
export type MemberState = (typeof memberStates)[number];

const memberStates = ['member', 'lost', 'waiting', 'copying'] as const;

export interface NodeRecord {
  readonly kind: 'node';
  /** The identity that this disk got at its first use. */
  readonly identity: Incarnation;
  /** The random id of the current process run. It is stored at every start, before anything is sent. */
  readonly incarnation: Incarnation;
  readonly standing: MemberState;
  /** Absent until the node first learns of a change of layout, or of a vote on one. */
  readonly layouts?: StoredLayouts | undefined;
}

/** A register's cell. */
export interface CellRecord extends Cell {
  readonly kind: 'cell';
  /** The number of the register's replica set when this cell was stored. A change of layout does not update it. */
  readonly set: number;
}

/** Where each record lives. All of them are read when a node starts. */
export const registerKeys = {
  node: 'state/register/node',
  healed: 'state/register/healed',
  peer: (peer: NodeId) => `state/register/peer/${keyPart(peer)}`,
  superseded: (identity: Incarnation) => `state/register/superseded/${keyPart(identity)}`,
  known: (peer: NodeId) => `state/register/known/${keyPart(peer)}`,
  set: (number: number) => `state/register/set/${number}`,
  replacement: (node: NodeId) => `state/register/replacement/${keyPart(node)}`,
  // `join` makes a flat string. The result of `+` is slower to read.
  cell: (key: string) => ['state/register/cell', keyPart(key)].join('/'),
};

/** Caches pairs of a register's key and its storage key, because the same registers are written repeatedly. */
const remembered = new Array<string | undefined>(2 * 16_384).fill(undefined);

/** A cached `registerKeys.cell` that needs no hash lookup. `place` is the register's index on its node. */
export function rememberedCellKey(key: string, place: number): string {
  const slot = (2 * place) % remembered.length;
  if (remembered[slot] !== key) {
    remembered[slot] = key;
    remembered[slot + 1] = registerKeys.cell(key);
  }
  return remembered[slot + 1]!;
}

/** Decodes the last segment of a storage key, such as a node's name, a set's number or a register's key. */
export function nameInKey(key: string): string {
  return decodeURIComponent(key.slice(key.lastIndexOf('/') + 1));
}

/** The range of keys a node reads at start. */
export const liveKeys = { from: 'state/register/', to: 'state/register0' } as const;

const kinds = ['node', 'peer', 'known', 'set', 'cell', 'replacement', 'healed'] as const;

/** A record is a kind number and its fields. */
export const registerRecordCodec: RecordCodec<RegisterRecord> = {
  encode(_key, record, writer) {
    writer.number(kinds.indexOf(record.kind));
    switch (record.kind) {
      case 'node':
        writer.text(record.identity).text(record.incarnation).number(memberStates.indexOf(record.standing));
        if (record.layouts) writer.text(JSON.stringify(record.layouts));
        break;
      case 'peer':
        writer.text(record.identity);
        break;
      case 'known':
      case 'healed':
        break;
      case 'set':
        writer.text(record.writer).number(record.replicas.length);
        for (const replica of record.replicas) writer.text(replica);
        break;
      case 'cell':
        writer.number(record.set).number(record.counter).raw(bytesOfIncarnation(record));
        writer.boolean(record.value !== undefined);
        if (record.value !== undefined) writer.bytes(record.value);
        break;
      case 'replacement':
        writer.number(record.version).text(record.disk).text(record.address).boolean(record.done);
        if (record.isClaim) writer.boolean(true);
        break;
    }
  },
  decode(_key, bytes) {
    const reader = new ByteReader(bytes);
    const record = readRecord(reader);
    reader.done();
    return record;
  },
};

/** Caches the last encoded writer and incarnation, because consecutive cells nearly always have the same ones. */
let lastIncarnation: (Pick<Timestamp, 'writer' | 'incarnation'> & { readonly bytes: Uint8Array }) | undefined;

function bytesOfIncarnation({ writer, incarnation }: Timestamp): Uint8Array {
  if (lastIncarnation?.writer !== writer || lastIncarnation.incarnation !== incarnation)
    lastIncarnation = { writer, incarnation, bytes: new ByteWriter().text(writer).text(incarnation).finish() };
  return lastIncarnation.bytes;
}

function readRecord(reader: ByteReader): RegisterRecord {
  const kind = kinds[reader.number()];
  switch (kind) {
    case 'node': {
      const node = { kind, identity: reader.text(), incarnation: reader.text(), standing: readMemberState(reader) };
      return reader.hasMore ? { ...node, layouts: readJson(reader) as StoredLayouts } : node;
    }
    case 'peer':
      return { kind, identity: reader.text() };
    case 'known':
    case 'healed':
      return { kind };
    case 'set':
      return { kind, writer: reader.text(), replicas: readTexts(reader) };
    case 'cell':
      return {
        kind,
        set: reader.number(),
        counter: reader.number(),
        writer: reader.name(),
        incarnation: reader.name(),
        value: reader.boolean() ? reader.bytes() : undefined,
      };
    case 'replacement':
      return {
        kind,
        version: reader.number(),
        disk: reader.text(),
        address: reader.text(),
        done: reader.boolean(),
        ...(reader.hasMore && { isClaim: reader.boolean() }),
      };
    default:
      throw new SynodError('corrupt', 'stored record is damaged: unknown kind');
  }
}

function readMemberState(reader: ByteReader): MemberState {
  const standing = memberStates[reader.number()];
  if (!standing) throw new SynodError('corrupt', 'stored record is damaged: unknown member state');
  return standing;
}

function readTexts(reader: ByteReader): string[] {
  const texts: string[] = [];
  for (let count = reader.number(); count > 0; count--) texts.push(reader.text());
  return texts;
}

function readJson(reader: ByteReader): unknown {
  try {
    return JSON.parse(reader.text());
  } catch (cause) {
    throw new SynodError('corrupt', 'stored record is damaged: invalid JSON', { cause });
  }
}
