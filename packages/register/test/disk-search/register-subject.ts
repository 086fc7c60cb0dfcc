import type { NodeId } from '@synod/kernel';
import type { Records, SearchSubject } from '@synod/simulator/internal/testing/disk-search';
import { nodesIn } from '../../src/layout/layout.js';
import type { RegisterProtocol } from '../../src/protocol.js';
import { registerKeys } from '../../src/replica/records.js';
import { restore } from '../../src/simulation/register-lifecycle.js';
import { RegisterServers, type LaterFile } from './register-servers.js';
import { describe, key, latestLayoutIn, membersOf, nodeIn, valueIn } from './stored-disk.js';

/** The registers, for the search over disks. */
export function registerSubject(laterFile: LaterFile = 'first'): SearchSubject<RegisterProtocol> {
  return {
    quietMs: 300,
    recovers: true,
    create: (world) => new RegisterServers(world, laterFile),
    identityIn: (records) => nodeIn(records)?.identity,
    valueIn,
    describe,
    membersIn(disks, { founders }) {
      const layout = latestLayoutIn(disks);
      return layout ? membersOf(layout) : founders;
    },
    restore,
    excuseFor,
  };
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
