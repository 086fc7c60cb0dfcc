// Rebuilds a node's state at startup from its stored records, other than the cells.
import type { LayoutKeeper } from './layout/layout-keeper.js';
import type { Membership } from './membership/membership.js';
import { nameInKey, type MemberState, type NodeRecord, type RegisterRecord } from './replica/records.js';
import type { Registers } from './replica/registers.js';

export type StoredRecord = readonly [key: string, record: RegisterRecord];

interface Parts {
  readonly registers: Registers;
  readonly membership: Membership;
  readonly keeper: LayoutKeeper;
}

export function recoverParts(records: readonly StoredRecord[], { registers, membership, keeper }: Parts): void {
  for (const [key, record] of records) {
    if (record.kind === 'set') registers.recoverSet(Number(nameInKey(key)), record);
    else if (record.kind === 'peer') membership.registration.recoverPeer(key, record.identity);
    else if (record.kind === 'known') membership.registration.recoverKnown(nameInKey(key));
    else if (record.kind === 'healed') membership.recoverHealed();
    else if (record.kind === 'replacement') {
      const { version, disk, address, done, isClaim } = record;
      membership.recoverReplacement({
        node: nameInKey(key),
        version,
        disk,
        address,
        done,
        ...(isClaim && { isClaim }),
      });
    }
  }
  if (!keeper.recover(recordOfNode(records)?.layouts, records.length === 0)) registers.recovered();
  membership.recovered();
}

export function recordOfNode(records: readonly StoredRecord[]): NodeRecord | undefined {
  for (const [, record] of records) if (record.kind === 'node') return record;
  return undefined;
}

/**
 * The state in which a disk starts. Normally that is the stored one. An empty disk starts as `waiting` if the node is
 * started as a replacement or a new node, and otherwise as an unconfirmed `member`. Starting as a replacement or a new
 * node also makes a disk without cells wait if it is `lost`, or has stored no confirmation, replacement or layout.
 */
export function stateAtStart(records: readonly StoredRecord[], hasCells: boolean, isReplacement = false): MemberState {
  const stored = recordOfNode(records)?.standing;
  // A `lost` disk cannot recover by itself while a peer that it needs is gone. The operator then restarts the node as a
  // replacement.
  if (stored === 'lost' && isReplacement && !hasCells) return 'waiting';
  if (stored && records.some(([, { kind }]) => kind === 'known' || kind === 'replacement')) return stored;
  if (stored && stored !== 'waiting' && recordOfNode(records)?.layouts?.layout) return stored;
  if (stored === undefined || stored === 'waiting') return isReplacement ? 'waiting' : 'member';
  return isReplacement && !hasCells ? 'waiting' : stored;
}
