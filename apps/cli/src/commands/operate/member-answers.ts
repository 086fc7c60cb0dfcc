import type { NodeId } from '@synod/kernel';
import type { SeenBuild } from '@synod/kernel/internal/build-info';
import type { ReplicaOverview, ReplicaRow } from '@synod/tui';
import { table } from '@synod/lab/internal/text';

/** The result of `synod cluster list`, as `--json` prints it. */
export type MemberList = ReplicaOverview | { readonly cluster: string; readonly members: readonly FixedMember[] };

/** A server of a ledger or of registers. */
export interface FixedMember {
  readonly id: NodeId;
  readonly address: string;
  /** `waiting`: it was started as a replacement and has not been accepted yet. */
  readonly state: 'up' | 'waiting' | 'down';
  /** The identity of its disk, if it responds. */
  readonly disk: string | undefined;
  /** What it runs; undefined if it does not respond. */
  readonly build?: SeenBuild | undefined;
}

/** The result of `synod cluster add`, as `--json` prints it. */
export interface AddAnswer extends Pick<ReplicaRow, 'address' | 'role'> {
  readonly server: NodeId;
}

export function renderMembers(list: MemberList): string[] {
  if (!('hasMajority' in list)) {
    const rows = list.members.map(({ id, address, state, disk }) => [id, address, state, disk ?? '-']);
    return [`cluster ${list.cluster}`, ...table(['server', 'address', 'state', 'disk'], rows)];
  }
  const rows = list.members.map(({ id, address, role, state, height, lag, snapshot }) => [
    ...[id, address, id === list.leader ? 'leader' : role, state],
    ...[height, lag].map((value) => String(value ?? '-')),
    snapshot ? `${snapshot.bytes} bytes at ${snapshot.height}` : '-',
  ]);
  const header = ['server', 'address', 'role', 'state', 'height', 'lag', 'snapshot'];
  return [`cluster ${list.cluster}: ${leadership(list)}`, ...table(header, rows, [4, 5])];
}

export function renderAdded({ server, address, role }: AddAnswer): string[] {
  const outcome = role === 'joining' ? 'is joining; it will vote once it runs and has caught up' : `is a ${role}`;
  return [`${server} at ${address} ${outcome}`];
}

/** Describes what has changed between two overviews, one line for each change. Heights and lags are left out. */
export function renderChanges(before: ReplicaOverview, after: ReplicaOverview): string[] {
  const removed = before.members.filter(({ id }) => !after.members.some((member) => member.id === id));
  return [
    ...removed.map(({ id }) => `${id} was removed`),
    ...after.members.flatMap((member) =>
      memberChanges(
        before.members.find(({ id }) => id === member.id),
        member,
      ),
    ),
    ...(leadership(before) === leadership(after) ? [] : [leadership(after)]),
  ];
}

function memberChanges(before: ReplicaRow | undefined, { id, address, role, state, ...now }: ReplicaRow): string[] {
  if (!before) return [`${id} was added at ${address} (${role}, ${state})`];
  const { snapshot } = now;
  const isNew = snapshot && before.height !== undefined && snapshot.height !== before.snapshot?.height;
  return [
    ...(address === before.address ? [] : [`${id} has moved to ${address}`]),
    ...(state === before.state ? [] : [`${id} is ${state}`]),
    ...(role === before.role ? [] : [`${id} is ${role === 'joining' ? role : `a ${role}`}`]),
    ...(isNew ? [`${id} has a snapshot at height ${snapshot.height} (${snapshot.bytes} bytes)`] : []),
  ];
}

function leadership({ leader, hasMajority, members }: ReplicaOverview): string {
  if (members.every(({ state }) => state === 'down')) return 'no server responds';
  if (!hasMajority) return 'no majority';
  return leader === undefined ? 'no leader' : `${leader} leads`;
}
