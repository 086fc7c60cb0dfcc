import { SynodError, type NodeId } from '@synod/kernel';
import { memberOf, type Config, type Member } from './model.js';
import type { Change } from './protocol.js';

export const maxMembers = 1_000;

/** A new disk's request to the leader to be admitted as a member. */
export interface Join {
  readonly type: 'join';
  readonly id: NodeId;
  readonly address: string;
  readonly disk: string;
  readonly learner: boolean;
}

/**
 * The members after a change that the block at height `since` makes. Undefined if nothing would change; an error if
 * the change is invalid.
 */
export function membersAfter(config: Config, change: Change | Join, since: number): Member[] | SynodError | undefined {
  const { id } = change;
  const member = memberOf(config, id);
  const others = config.members.filter((other) => other !== member);
  if (change.type === 'remove') return member && withVoter(others, id);
  const { address } = change;
  const disk = change.type === 'add' ? undefined : change.disk;
  const rival = others.find((other) => other.address === address || other.disk === disk);
  if (rival?.address === address) {
    return invalid(`${address} already belongs to ${rival.id}: remove that member first, or use another address`);
  }
  if (rival) return invalid(`disk ${disk} already belongs to ${rival.id}`);
  if (change.type === 'replace' && !member) return unknownServer(config, id);
  const set = (changed: Partial<Member>): Member[] | SynodError =>
    withVoter(
      config.members.map((other) => (other === member ? { ...other, ...changed } : other)),
      id,
    );
  if (change.type === 'replace') {
    if (member!.disk !== disk) return set({ disk, address, since, replaces: true });
    return member!.address === address ? undefined : set({ address });
  }
  const role = change.learner ? 'learner' : 'joining';
  if (!member && others.length >= maxMembers) {
    return new SynodError('resource_exhausted', `a cluster has at most ${maxMembers} members: remove some first`);
  }
  if (!member) return [...others, { id, address, role, disk: disk ?? '', since, replaces: false }];
  if (change.type === 'join') {
    return isAwaited(member) ? set({ disk, since, role: change.learner ? role : member.role }) : undefined;
  }
  if (member.address !== address) return invalid(`${id} is already a member, at ${member.address}`);
  return change.learner === undefined || change.learner === (member.role === 'learner') ? undefined : set({ role });
}

/** Whether a member was added by an `add` change, and no disk has been admitted under its id yet. */
export function isAwaited({ disk, since }: Member): boolean {
  return disk === '' && since > 0;
}

export function unknownServer({ members }: Config, id: NodeId): SynodError {
  const known = members.map((member) => member.id).join(', ');
  return new SynodError('unknown_server', `there is no server ${JSON.stringify(id)}; the members are ${known}`);
}

function withVoter(members: Member[], id: NodeId): Member[] | SynodError {
  return members.some(({ role }) => role === 'voter') ? members : invalid(`${id} is the last voter`);
}

function invalid(message: string): SynodError {
  return new SynodError('invalid_argument', message);
}
