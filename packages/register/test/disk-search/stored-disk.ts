// What the search reads from the records of a register node's disk.
import { historyRecord, type NodeId } from '@synod/kernel';
import type { Records } from '@synod/simulator/internal/testing/disk-search';
import { stageOf, type Layout, type LayoutNode } from '../../src/layout/layout.js';
import type { StoredLayouts } from '../../src/membership/configuration.js';
import { liveKeys, nameInKey, registerKeys, registerRecordCodec } from '../../src/replica/records.js';
import type { NodeRecord, RegisterRecord } from '../../src/replica/records.js';

/** The register that is read and written. */
export const key = 'k';

/** Most records outlast many steps, and that of the node is slow to decode. */
const decoded = new WeakMap<Uint8Array, RegisterRecord>();

function recordIn(records: Records, storageKey: string): RegisterRecord | undefined {
  const bytes = records.get(storageKey);
  if (!bytes) return undefined;
  if (!decoded.has(bytes)) decoded.set(bytes, registerRecordCodec.decode(storageKey, bytes));
  return decoded.get(bytes);
}

export function nodeIn(records: Records): NodeRecord | undefined {
  const record = recordIn(records, registerKeys.node);
  return record?.kind === 'node' ? record : undefined;
}

export function foundingIn(records: Records): readonly string[] {
  return historyRecord.decode(records.get(historyRecord.key)).founding;
}

export function valueIn(records: Records): number {
  const record = recordIn(records, registerKeys.cell(key));
  return record?.kind === 'cell' ? record.value![0]! : 0;
}

/** The latest layout that any of these disks holds as part of the cluster's history, as its node would report it. */
export function latestLayoutIn(disks: readonly Records[]): Layout | undefined {
  const layouts = disks.flatMap((records) => {
    const stored = nodeIn(records)?.layouts;
    return stored?.isInHistory && stored.layout ? [{ ...stored.layout, replaced: replacementsIn(records) }] : [];
  });
  return layouts.sort((a, b) => stageOf(b) - stageOf(a))[0];
}

function replacementsIn(records: Records): LayoutNode[] {
  const keys = [...records.keys()].filter((each) => each.startsWith(registerKeys.replacement('')));
  return keys.flatMap((each) => {
    const record = recordIn(records, each);
    return record?.kind === 'replacement' ? [{ ...record, id: nameInKey(each) }] : [];
  });
}

export function membersOf({ nodes }: Pick<Layout, 'nodes'>): NodeId[] {
  return nodes.map(({ id }) => id);
}

export function describe(records: Records): string {
  const keys = [...records.keys()].filter((each) => each.startsWith(liveKeys.from)).sort();
  return keys.flatMap((each) => describeRecord(each.slice(liveKeys.from.length), recordIn(records, each)!)).join(' ');
}

function describeRecord(name: string, record: RegisterRecord): string[] {
  switch (record.kind) {
    case 'set':
      return [];
    case 'node':
      return [record.standing, ...describeLayouts(record.layouts)];
    case 'peer':
      return [`${name}=${record.identity}`];
    case 'replacement':
      return [
        `${name}=${record.disk}`,
        `version=${record.version}`,
        record.done ? 'done' : 'begun',
        record.isClaim ? 'claim' : 'move',
      ];
    case 'cell':
    case 'known':
    case 'healed':
      return [name];
  }
}

function describeLayouts(stored: StoredLayouts | undefined): string[] {
  if (!stored) return [];
  const { layout, isInHistory, copiedLayout, vote } = stored;
  const words = layout ? [`layout=${describeLayout(layout)}`, `copied=${copiedLayout}`] : [];
  if (layout && !isInHistory) words.push('outside-history');
  // A node forgets nothing of a vote that has ended, but never looks at it again.
  const isVoteOpen = vote !== undefined && 2 * vote.number >= stageOf(layout);
  if (!isVoteOpen) return words;
  const { promised, accepted, mayHaveForgotten } = vote.state;
  if (promised !== '') words.push(`promised=${parseInt(promised)}`);
  if (accepted) words.push(`accepted=${parseInt(accepted.ballot)}:${describeLayout(accepted.layout)}`);
  if (mayHaveForgotten) words.push('may-have-forgotten');
  return words;
}

function describeLayout(layout: Layout): string {
  const nodes = [...layout.nodes, ...(layout.previous?.nodes ?? [])];
  const disks = nodes.map(({ id, disk = id, version }) => (version === undefined ? disk : `${disk}v${version}`));
  return `${stageOf(layout)}:${layout.fingerprints.slice(1).join('>')}(${disks.join()})`;
}
