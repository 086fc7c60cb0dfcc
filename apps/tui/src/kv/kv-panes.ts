// The four tables of a key-value store. Only the rows on the screen are formatted, because there may be very many.
import type { NodeId } from '@synod/kernel';
import { line, type Line } from '../layout/line.js';
import type { Column } from '../layout/table.js';
import { byteSize, memberCells, type ReplicaOverview, type ReplicaRow } from '../replica/replica-screen.js';
import { buildCells, buildColumns } from '../views/build-columns.js';

/** A key-value store and its servers. */
export interface KvOverview extends ReplicaOverview {
  /** The client address of each server, and its revision while it responds. */
  readonly clientPorts: ReadonlyMap<NodeId, { readonly address: string; readonly revision: number | undefined }>;
  /** Why the keys, leases and locks may be out of date. */
  readonly problem: string | undefined;
  readonly keys: readonly KeyRow[];
  readonly leases: readonly LeaseRow[];
  readonly locks: readonly LockRow[];
}

/** `key` and `value` may be only the beginning. */
export interface KeyRow {
  readonly key: string;
  readonly value: string;
  /** The size of the whole value. */
  readonly bytes: number;
  readonly modRevision: number;
  readonly lease: bigint | undefined;
}

export interface LeaseRow {
  readonly id: bigint;
  /** How many keys end with it. */
  readonly keys: number;
  /** In seconds. They are known only for the leases on the screen. */
  readonly ttl?: number;
  readonly remaining?: number;
}

/** A lock or an election. */
export interface LockRow {
  readonly name: string;
  /** The value and the lease of the holder's key. */
  readonly holder: string;
  readonly lease: bigint;
  readonly token: number;
  readonly waiters: number;
}

export interface Pane<Row> {
  readonly title: string;
  readonly rows: (overview: KvOverview) => readonly Row[];
  /** What a filter searches. */
  name(row: Row): string;
  /** For a screen of this width. */
  readonly columns: (width: number, overview: KvOverview) => Column[];
  cells(row: Row, overview: KvOverview): Line[];
}

export const serverPane: Pane<ReplicaRow> = {
  title: 'Servers',
  rows: ({ members }) => members,
  name: ({ id }) => id,
  columns: (_width, { members }) => [
    { title: 'server', max: 16 },
    { title: 'peer address', priority: 3, max: 28 },
    { title: 'role', min: 6 },
    { title: 'state' },
    { title: 'revision', align: 'right', priority: 1 },
    { title: 'client address', priority: 2, max: 28 },
    ...buildColumns(members),
  ],
  cells: (member, { leader, clientPorts }) => {
    const port = clientPorts.get(member.id);
    return [
      ...memberCells(member, leader),
      number(port?.revision),
      line(port?.address ?? '–'),
      ...buildCells(member.build),
    ];
  },
};

export const leasePane: Pane<LeaseRow> = {
  title: 'Leases',
  rows: ({ leases }) => leases,
  name: ({ id }) => id.toString(16),
  columns: () => [
    { title: 'lease' },
    { title: 'remaining', align: 'right' },
    { title: 'granted', align: 'right', priority: 1 },
    { title: 'keys', align: 'right', priority: 2 },
  ],
  cells: ({ id, remaining, ttl, keys }) => [hex(id), number(remaining, ' s'), number(ttl, ' s'), number(keys)],
};

export const keyPane: Pane<KeyRow> = {
  title: 'Keys',
  rows: ({ keys }) => keys,
  name: ({ key }) => key,
  columns: (width) => [
    { title: 'key', max: Math.floor(width * 0.6) },
    { title: 'value', grows: true, min: Math.floor(width / 4) },
    { title: 'size', align: 'right', priority: 1 },
    { title: 'revision', align: 'right', priority: 2 },
    { title: 'lease', priority: 3 },
  ],
  cells: ({ key, value, bytes, modRevision, lease }) => [
    ...[line(key, 'strong'), line(value), line(byteSize(bytes), 'quiet')],
    ...[number(modRevision), hex(lease)],
  ],
};

const lockPane: Pane<LockRow> = {
  title: 'Locks',
  rows: ({ locks }) => locks,
  name: ({ name }) => name,
  columns: (width) => [
    { title: 'lock', max: Math.floor(width / 3) },
    { title: 'token', align: 'right' },
    { title: 'waiters', align: 'right' },
    { title: 'lease', priority: 1 },
    { title: 'holder', grows: true, min: Math.floor(width / 5) },
  ],
  cells: ({ name, token, waiters, lease, holder }) => [
    ...[line(name, 'strong'), line(String(token)), number(waiters)],
    ...[hex(lease), line(holder || '–')],
  ],
};

/** From top to bottom. */
export const panes: readonly Pane<unknown>[] = [serverPane, keyPane, leasePane, lockPane];

function number(value: number | undefined, unit = ''): Line {
  return line(value === undefined ? '–' : value.toLocaleString('en-US') + unit);
}

function hex(lease: bigint | undefined): Line {
  return line(lease?.toString(16) ?? '–', 'quiet');
}
