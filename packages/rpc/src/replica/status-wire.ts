import { reject } from '../encoding/wire-checks.js';
import { Role, type StatusResponse } from '../gen/synod/replica/v1/replica_service.js';
import type { ReplicaMember, ReplicaStatus } from './replica-backend.js';

const wireRoles = { voter: Role.VOTER, joining: Role.JOINING, learner: Role.LEARNER } as const;

export function writeStatus(status: ReplicaStatus): StatusResponse {
  const members = status.members.map(({ id, address, role, connected, lag }) => {
    return { id, address, role: wireRoles[role], connected, lag: lag === undefined ? undefined : BigInt(lag) };
  });
  return { ...status, members };
}

export function readStatus({ build, ...response }: StatusResponse): ReplicaStatus {
  const members = response.members.map(({ id, address, role, connected, lag }) => {
    return { id, address, role: readRole(role), connected, lag: lag === undefined ? undefined : Number(lag) };
  });
  return { ...response, leader: response.leader, members, ...(build && { build }) };
}

function readRole(role: Role): ReplicaMember['role'] {
  const names = Object.keys(wireRoles) as ReplicaMember['role'][];
  return names.find((name) => wireRoles[name] === role) ?? reject('role', `${role} is unknown`);
}
