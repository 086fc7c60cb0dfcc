// A token scheme lists each server only by its id, which is also its original address. A server that has been replaced at
// another address keeps that id, and the scheme has no way to say where it is now. So the running cluster is asked.
import { SynodError } from '@synod/kernel';
import type { LayoutReport } from '../protocol.js';
import { nodesIn, stageOf, type Layout, type LayoutNode } from './layout.js';
import { laterThan, replacedIn, type Polls } from './polls.js';

/**
 * Returns the servers of a scheme, each member at its present address. Throws `SynodError` `invalid_argument` if the scheme
 * names a member by that address in place of its id, because the change would then remove the member.
 */
export function* locateScheme(known: Layout, servers: readonly LayoutNode[]): Polls<LayoutNode[]> {
  const reports = yield { nodes: nodesIn(known, known.previous), request: {} };
  const later = laterThan(known, reports);
  if (later) return yield* locateScheme(later, servers);

  const members: LayoutNode[] = [];
  for (const member of known.nodes) {
    members.push({ id: member.id, address: yield* presentAddress(member, known, reports) });
  }
  for (const { id } of servers.filter((server) => !members.some((member) => member.id === server.id))) {
    const occupant = members.find(({ address }) => address === id);
    if (!occupant) continue;
    // The member may be gone, and a new server may have been started in its place.
    const [newServer] = yield { nodes: [{ id, address: id }], request: {} };
    if (newServer) continue;
    if (isNamed(occupant)) {
      const problem = `${id} is the address of the named server ${occupant.id}, which a scheme by itself would remove`;
      const advice = 'apply the cluster.yaml that names the servers and this scheme; nothing was changed';
      throw new SynodError('invalid_argument', `${problem}: ${advice}`);
    }
    const problem = `${id} is the address of the server ${occupant.id}, but a scheme names a server by its id`;
    throw new SynodError('invalid_argument', `${problem}: write ${occupant.id} in its place; nothing was changed`);
  }
  return servers.map((server) => members.find(({ id }) => id === server.id) ?? server);
}

/** Whether a `cluster.yaml` has given the member a name, such as T1. The id of any other member is an address. */
function isNamed({ id }: LayoutNode): boolean {
  return !/:\d+$/.test(id);
}

/**
 * A member's present address. If the operator has replaced it, this looks for the address at which the new disk
 * answers, trying the id first, and falls back to the last known address.
 */
function* presentAddress(member: LayoutNode, layout: Layout, reports: readonly LayoutReport[]): Polls<string> {
  const { id } = member;
  if (isNamed(member)) return member.address;
  const replacement = replacedIn([layout, ...reports]).find((node) => node.id === id);
  // The id is taken as the address, unless the member's latest replacement was made by the operator.
  if (!replacement || replacement.isClaim) return id;

  const current = reports.filter((report) => stageOf(report.layout) === stageOf(layout));
  const stored = current.flatMap(({ storedNodes = [] }) => storedNodes).find((node) => node.id === id) ?? member;
  // A layout that names the new disk is taken to be more recent than the replacement.
  const lastKnown = stored.disk === replacement.disk ? stored.address : replacement.address;
  for (const address of new Set([id, lastKnown, replacement.address])) {
    const [answer] = yield { nodes: [{ id, address }], request: {} };
    // The former disk may have been started again at the old address.
    if (answer?.disk === replacement.disk) return address;
  }
  return lastKnown;
}
