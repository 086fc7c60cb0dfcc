// What tells one cluster from another of the same name, and how a disk stores that. There are two parts:
//
// - The cluster id, `founding`: the disks that bootstrapped the cluster. Each initial member knows those that admitted it, which
//   are a majority. So the ids of any two share a disk, and no round of agreement is needed. Every later disk copies a peer's.
// - The `generation`: the backup that the cluster was restored from, if any.
import { ByteReader, ByteWriter } from '../encoding/bytes.js';
import type { NodeId } from '../machine.js';
import type { HistoryClaim, StorageWrite } from '../ports.js';

/** What a disk stores about its history, outside the keys of any machine. */
export const historyRecord = {
  key: 'node/history',
  /** Holds the id of the backup that the cluster was restored from. Absent if it never was. */
  generationKey: 'server/generation' as const,
  /** `stop`: why another history has stopped the server, or empty. Throws `SynodError` `corrupt`. */
  decode(bytes: Uint8Array | undefined): { readonly founding: readonly string[]; readonly stop: string } {
    if (!bytes) return { founding: [], stop: '' };
    const reader = new ByteReader(bytes);
    const record = { founding: Array.from({ length: reader.number() }, () => reader.text()), stop: reader.text() };
    reader.done();
    return record;
  },
  /** Whether both foundings are known, and are different ones. */
  differ(a: readonly string[], b: readonly string[]): boolean {
    return a.length > 0 && b.length > 0 && !a.some((disk) => b.includes(disk));
  },
};

/** The writes that store what `historyRecord` reads. */
export function recordsOf(founding: readonly string[], generation: string | undefined, stop = ''): StorageWrite[] {
  const writer = new ByteWriter().number(founding.length);
  for (const disk of founding) writer.text(disk);
  writer.text(stop);
  const record = { key: historyRecord.key, value: writer.finish() };
  if (generation === undefined) return [record];
  return [record, { key: historyRecord.generationKey, value: new TextEncoder().encode(generation) }];
}

/** Why this server and a peer cannot work together, if they cannot. */
export function conflictBetween(
  self: NodeId,
  own: HistoryClaim,
  peer: NodeId,
  theirs: HistoryClaim,
): string | undefined {
  // An empty disk can still become part of any cluster, with one exception.
  if (isEmpty(own) || isEmpty(theirs)) {
    return lacksBackup(self, own, peer, theirs) ?? lacksBackup(peer, theirs, self, own);
  }
  if (own.generation !== theirs.generation) {
    return `another generation of the cluster: ${self} ${origin(own.generation)}, but ${peer} ${origin(theirs.generation)}`;
  }
  if (!historyRecord.differ(own.founding, theirs.founding)) return undefined;
  return `another history of the cluster: ${self} is of founding ${own.founding[0]}, but ${peer} of ${theirs.founding[0]}`;
}

/** Whether a disk says that it belongs to no cluster. One of an earlier release has no id either, but may hold data. */
export function isEmpty({ generation, founding, view }: HistoryClaim): boolean {
  return generation === undefined && founding.length === 0 && view?.role.startsWith('empty') === true;
}

/** A restored founder cannot tell an empty disk from a restored one, and would let it vote without the backup's data. */
function lacksBackup(empty: NodeId, claim: HistoryClaim, restored: NodeId, other: HistoryClaim): string | undefined {
  const wouldFound = isEmpty(claim) && claim.view!.role === 'empty founder' && other.view?.vacant.includes(empty);
  if (!wouldFound || other.generation === undefined) return undefined;
  return `${empty} starts on an empty disk, but ${restored} ${origin(other.generation)}: restore that backup for ${empty} too, into an empty directory`;
}

function origin(generation: string | undefined): string {
  return generation === undefined ? 'was not restored' : `was restored from backup ${generation}`;
}
