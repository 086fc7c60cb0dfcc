import { historyRecord, type NodeId } from '@synod/kernel';
import type { Records, SearchSubject } from '@synod/simulator/internal/testing/disk-search';
import { nodesIn, numberOf, type Layout } from '../../src/layout/layout.js';
import type { RegisterProtocol } from '../../src/protocol.js';
import { registerKeys } from '../../src/replica/records.js';
import { restore } from '../../src/simulation/register-lifecycle.js';
import { fileOf } from './files.js';
import { RegisterServers, type Starts } from './register-servers.js';
import { describe, foundingIn, key, latestLayoutIn, membersOf, nodeIn, valueIn } from './stored-disk.js';

/** The registers, for the search over disks. */
export function registerSubject(starts: Starts = {}): SearchSubject<RegisterProtocol> {
  return {
    quietMs: 300,
    recovers: true,
    create: (world) => new RegisterServers(world, starts),
    identityIn: (records) => nodeIn(records)?.identity,
    valueIn,
    describe,
    membersIn(disks, { founders }) {
      const layout = latestLayoutIn(disks) ?? fileOf(starts.firstFile ?? founders.join(''));
      return layout.registers[0]!.replicas;
    },
    faultIn: twoLayoutsIn,
    restore,
    excuseFor,
  };
}

/** The same for one group on its first disks, which must have one cluster id, and has no excuse for not serving. */
export function bootstrapSubject(firstFile: string): SearchSubject<RegisterProtocol> {
  return { ...registerSubject({ firstFile }), faultIn: twoIdsIn, excuseFor: () => undefined };
}

function twoIdsIn(disks: readonly Records[]): string | undefined {
  const ids = disks.map(foundingIn);
  const isSplit = ids.some((id) => ids.some((other) => historyRecord.differ(id, other)));
  return isSplit ? 'one group has two cluster ids' : undefined;
}

/** Describes two layouts with one number, on whichever disks they are. */
function twoLayoutsIn(disks: readonly Records[]): string | undefined {
  return conflictAmong(disks.flatMap((records) => nodeIn(records)?.layouts?.layout ?? []));
}

/** Describes two of these layouts that have one number, but other files or disks. */
export function conflictAmong(layouts: readonly Layout[]): string | undefined {
  const disksIn = ({ nodes }: Layout): string => nodes.map(({ disk }) => disk).join();
  for (const layout of layouts) {
    const number = numberOf(layout);
    for (const other of layouts.filter((each) => numberOf(each) >= number)) {
      const isOtherFile = other.fingerprints[number] !== layout.fingerprints[number];
      const hasOtherDisks = numberOf(other) === number && disksIn(other) !== disksIn(layout);
      if (isOtherFile || hasOtherDisks) return `two layouts have the number ${number}`;
    }
  }
  return undefined;
}

/** Two disks that both need the other's keys wait for each other, until the operator replaces one. */
function excuseFor(disks: ReadonlyMap<NodeId, Records>): string | undefined {
  const layout = latestLayoutIn([...disks.values()]);
  const members = layout ? membersOf({ nodes: nodesIn(layout, layout.previous) }) : [...disks.keys()];
  const unfilled = members.filter((node) => disks.has(node) && !isFilled(disks.get(node)!));
  return unfilled.length > 1 ? 'two nodes have no filled disk' : undefined;
}

/** Whether a disk is a member that holds the key, or that a layout names and that may therefore serve without it. */
function isFilled(records: Records): boolean {
  const own = nodeIn(records);
  if (own?.standing !== 'member') return false;
  const isNamed = own.layouts?.layout?.nodes.some(({ disk }) => disk === own.identity) === true;
  return isNamed || records.has(registerKeys.cell(key));
}
