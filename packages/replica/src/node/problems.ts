// Builds the messages that tell an operator why a replica cannot serve, and what to do about it. An *instance* is a
// server with the option `discover`.
import { compareNatural } from '@synod/kernel';
import { isMajority, type Context, type MultiPaxos } from '@synod/paxos/multi';
import type { ReplicaStatus } from '../status.js';

const noLeader = 'no leader with a majority is in reach';
const recovery =
  'Only if most voters have lost their disks, use `synod recover` or `synod restore` (docs/operating/backups.md)';

/** Explains why an instance is not ready. `discoveryProblem` is the problem of its last round of discovery, if any. */
export function whyNotReady(log: MultiPaxos, hasMajority: boolean, discoveryProblem: string | undefined): string {
  const { whyNotFounded, context } = log;
  const { self, options, identity } = context;
  const cause = discoveryProblem === undefined ? '' : `; ${discoveryProblem}`;
  if (identity.end) return identity.end.message;
  if (options.mayServe?.() === false) return `${self} is starting${cause}`;
  if (hasMajority) return `${self} is catching up, or waits for another voter to catch up`;
  if (whyNotFounded !== undefined) return `${self} has no cluster yet: ${whyNotFounded}${cause}`;
  if (identity.isAdmitted) return `${whyNoMajority(context)}${cause}`;
  const reason = discoveryProblem ?? 'no leader has admitted it';
  const checks = 'If this lasts, check that its options fit that cluster, that its id is free, and that the voters run';
  return `${self} has met a cluster, and has not joined yet: ${reason}. ${checks}. ${recovery}`;
}

/** Why the disk of a server with `servers` or `join` is not admitted yet, and what its peers have said about that. */
export function whyNotAdmitted({ self, options, identity }: Context): string[] {
  const refusals = [...identity.refusals.values()];
  if (options.join && !identity.isNew) {
    const needs = 'it must reach the leader, and its id and address must be free';
    return [`${self} has not joined the cluster yet: ${needs}`, ...refusals];
  }
  const advice = identity.isNew
    ? 'start the others too: the servers of a new cluster must reach each other on first start'
    : 'accept it with `synod cluster replace`';
  return [`${self} has not registered with a majority of its peers yet: ${advice}`, ...refusals];
}

/**
 * Explains why a member's call has timed out. A lag of one block is normal, so only a larger lag is named as the cause.
 */
export function whyNoAnswer({ id, leader, lag }: ReplicaStatus): string {
  const isCatchingUp = leader !== undefined && lag > 1;
  return isCatchingUp ? `${id} is ${lag} blocks behind, and did not catch up in time` : 'no majority answered in time';
}

/**
 * Explains the lack of a majority. The message advises first to bring back the absent voters, which usually still have
 * their disks. It names `synod recover` last, because a recovery may lose writes.
 */
export function whyNoMajority({ self, identity, linked }: Context): string {
  const absent = identity.config.members.filter(({ id, role }) => role === 'voter' && id !== self && !linked.has(id));
  if (absent.length === 0) return `${noLeader}. Check that the voters respond and have their disks. ${recovery}`;
  absent.sort((a, b) => compareNatural(a.id, b.id));
  const names = absent.map(({ id, address }) => `${id} (last at ${address})`).join(', ');
  return `${noLeader}. Reconnect the absent voters, or start them on their disks: ${names}. ${recovery}`;
}

/** Returns a warning if this instance is the only voter, unless its option `voters` is 1. */
export function soleVoterWarning(context: Context): string | undefined {
  const { self, options } = context;
  if (!options.instance || options.instance.voters === 1 || !isSoleVoter(context)) return undefined;
  const advice = `Run ${options.instance.voters} instances, or set \`voters\` to 1 to accept that`;
  return `${self} is the only voter, so its writes are on one disk. ${advice}`;
}

/** Returns a warning if this stopping instance still has a vote that other members need. */
export function neededVoteWarning({ self, options, roles, identity }: Context): string | undefined {
  const stranded = options.instance ? roles.strandedByStop : [];
  if (stranded.length === 0) return undefined;
  const names = stranded.map(({ id }) => id).sort(compareNatural);
  const voters = identity.config.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  const what = `${self} is stopping but still has its vote, without which ${names.join(', ')} cannot serve`;
  const advice = `To go on, start ${self} again on the same data directory`;
  const needed = `The cluster needs the directories of a majority of its voters (${voters.sort(compareNatural).join(', ')})`;
  return `${what}. ${advice}. ${needed}; without them, see docs/operating/backups.md`;
}

/** Whether this server is the only voter, and so commits blocks without any peer. */
export function isSoleVoter({ self, log, identity }: Context): boolean {
  const { config } = log.head;
  // `isNew` marks an initial member whose disk is not admitted yet, as just after a restore from a backup. It counts as
  // a member here, because if it is the only voter, it is admitted in the protocol's first step.
  const isMember = identity.isNew || identity.selfIn(config) !== undefined;
  return isMember && isMajority(config.members, (id) => id === self);
}
