import { keyPart, type NodeId } from '@synod/kernel';
import type { Ballot } from '../ballot.js';
import type { Block, Head, Manifest, Pledge } from './model.js';

/**
 * The value of `Garbage.snapshot` for a range of blocks instead of chunks. It is free because snapshot ids start at 1.
 */
export const blockGarbage = 0;

/** Records that are no longer needed: the chunks `from` to `to` of a snapshot, or for {@link blockGarbage} those blocks. */
export interface Garbage {
  readonly snapshot: number;
  readonly from: number;
  readonly to: number;
}

interface Records {
  /** `accepted`: the ballot of the vote for the block after the head. `applied`: see `Log.applied`. */
  log: { head: Head; promised: Ballot; accepted: Ballot | undefined; applied: number };
  /** A committed block, or the accepted one after the head. */
  block: { block: Block };
  /** A text that the application has attached to a block or to the whole store. `MostVoters` uses this type too. */
  note: { text: string };
  /**
   * `first`: the oldest block that is not marked for deletion. `drafts`: unfinished snapshots, which a restart turns
   * into garbage.
   */
  snapshots: {
    current: Manifest | undefined;
    lastId: number;
    first: number;
    garbage: readonly Garbage[];
    drafts: readonly Garbage[];
  };
  chunk: { data: Uint8Array };
  /**
   * This disk's identity and admission (see `Identity`). `founders` holds the ids of the initial members, or is empty
   * on a disk that is not configured as one of them. `end` says why the disk's membership has ended.
   */
  identity: {
    disk: string;
    founders: string;
    since: number | undefined;
    session: number;
    end: { readonly code: 'removed' | 'replaced' | 'disk_lost'; readonly reason: string } | undefined;
  };
  /** The disk that this server has recorded for another initial member. */
  peer: { id: NodeId; disk: string };
  pledge: Pledge;
}

/** What a Multi-Paxos log keeps on disk. */
export type MultiRecord<T extends keyof Records = keyof Records> = { [K in T]: Readonly<{ type: K } & Records[K]> }[T];

/**
 * Where each record lives. The range `live` is scanned at start. Other records are read by key when they are needed.
 */
export const multiKeys = {
  live: { from: 'multi/', to: 'multi0' },
  log: 'multi/log',
  snapshots: 'multi/snapshots',
  identity: 'multi/identity',
  /**
   * The bootstrap state of a server with the option `instance` (see `Pledge`). The key is outside `live`, so that an
   * older release, which cannot decode the record, still opens the store.
   */
  pledge: 'founding/pledge',
  peer: (id: NodeId): string => `multi/peer/${keyPart(id)}`,
  block: (height: number): string => `log/${hex(height)}`,
  note: (height: number): string => `note/${hex(height)}`,
  chunk: (snapshot: number, index: number): string => `snapshot/${hex(snapshot)}/${hex(index)}`,
};

/**
 * The key of the most voters that the cluster has had, stored as the text of a `note` record. It is outside
 * `multiKeys.live`, and `MostVoters` reads it directly.
 */
export const mostVotersKey = 'founding/most-voters';

/** Fixed width, so that keys sort like numbers. */
function hex(number: number): string {
  return number.toString(16).padStart(14, '0');
}
