// How a leader manages identical instances (servers with the option `instance`): whom it admits and removes, and who
// votes. These are pure functions of what the leader knows, which `Roster` collects.
import type { NodeId } from '@synod/kernel';
import { isAwaited, maxMembers, type Join } from '../changes.js';
import { isVoter, type Member } from '../model.js';

/** What a leader knows about one member. */
export interface Condition {
  /** Whether the leader has heard from the member recently. */
  readonly isLive: boolean;
  /**
   * Whether the leader has a link to the member, or has lost the link recently and had no report that the member was
   * stopping. A member that the leader has only recently learned of counts too, unless nothing listens at its address.
   */
  readonly isWithinReach: boolean;
  /** Whether the member has been absent for long enough to lose its vote. */
  readonly isDead: boolean;
  /** Whether the member has been absent for `removeAfterMs`. */
  readonly hasExpired: boolean;
  readonly hasCaughtUp: boolean;
  /** Whether the member has asked to stop. */
  readonly isStopping: boolean;
  /** The address that the member last reported, or else the one in the membership. */
  readonly address: string;
}

/** All that a leader's decisions about the members depend on. */
export interface Situation {
  readonly leader: NodeId;
  /** The height of the last committed block. */
  readonly height: number;
  /** The members after that block. */
  readonly members: readonly Member[];
  /** The condition of each of these members. */
  readonly conditions: ReadonlyMap<NodeId, Condition>;
  /** The empty disks that ask to be admitted. */
  readonly joins: readonly Join[];
  /** How many voters the cluster should have (the option `voters`). */
  readonly wantedVoters: number;
  /** The most voters that the cluster has had at once. */
  readonly mostVoters: number;
}

/**
 * The membership that the next block should carry, or undefined for no change. One block may change several
 * members, because a leader runs phase 1 of Paxos again with each new membership.
 */
export function nextMembers(situation: Situation): Member[] | undefined {
  const { members } = situation;
  const moved = updateAddresses(situation, members);
  const assigned = assignVotes(situation, moved);
  const remaining = removeAbsentLearners(situation, assigned);
  const next = admitJoiners(situation, remaining);
  // Comparing by identity is enough, because the functions above return the same object for a member that they do not
  // change.
  const isUnchanged = next.length === members.length && next.every((member, i) => member === members[i]);
  return isUnchanged ? undefined : next;
}

/**
 * Whether a starting instance may become ready. A deployment takes that as its cue to stop the next instance, so a
 * learner must wait until it is made a voter, or until `wantedVoters` voters have caught up and are not stopping.
 */
export function mayBecomeReady(situation: Situation, member: Member): boolean {
  if (!canVote(situation, member)) return false;
  if (isVoter(member)) return true;
  const workingVoters = situation.members.filter((other) => isVoter(other) && canVote(situation, other));
  return workingVoters.length >= situation.wantedVoters;
}

/**
 * Whether a stopping instance may shut down. A voter must wait for as long as a change of membership could still move
 * or drop its vote.
 */
export function mayStop(situation: Situation, member: Member): boolean {
  if (!isVoter(member)) return true;
  const staying = situation.members.filter((other) => !conditionOf(situation, other).isStopping);
  // A learner takes the vote as soon as it is linked and has caught up.
  const hasSuccessor = staying.some((other) => !isVoter(other) && conditionOf(situation, other).isWithinReach);
  // Enough voters stay, so this vote is dropped as soon as one of them can lead.
  const isSurplus = staying.filter(isVoter).length >= situation.wantedVoters;
  // In a cluster that may shrink from two voters to one, the other voter becomes the only one as soon as it has caught
  // up.
  const hasPartner = mayShrink(situation) && staying.some(isVoter);
  return !hasSuccessor && !isSurplus && !hasPartner;
}

/**
 * Puts each member's reported address into the membership. An instance may restart at another address, which its peers
 * must still know after their own restart.
 */
function updateAddresses(situation: Situation, members: readonly Member[]): Member[] {
  return members.map((member) => {
    const { address } = conditionOf(situation, member);
    return address === member.address ? member : { ...member, address };
  });
}

/** A vote moves from a voter to a learner in one block, so the number of voters does not drop on the way. */
function assignVotes(situation: Situation, members: readonly Member[]): Member[] {
  const chosen = chooseVoters(situation, members);
  return members.map((member): Member => {
    const role = chosen.has(member) ? 'voter' : 'learner';
    return role === member.role ? member : { ...member, role };
  });
}

function chooseVoters(situation: Situation, members: readonly Member[]): Set<Member> {
  const { wantedVoters } = situation;
  const chosen = new Set(rankForVotes(situation, members).slice(0, wantedVoters));
  const staying = members.filter((member) => isVoter(member) && isStaying(situation, member));
  const working = staying.filter((member) => canVote(situation, member));
  // While too few voters are known to have caught up, keep all that are neither dead nor stopping. A new leader may not
  // have heard from them yet, and could otherwise drop the only ones that will stay.
  if (working.length < wantedVoters) {
    for (const member of staying) chosen.add(member);
  }
  // A leader gives up its vote by handing over, so another voter must be able to lead first.
  const leader = members.find((member) => isVoter(member) && member.id === situation.leader);
  if (leader && working.length === 0) chosen.add(leader);
  // Shrink from two voters to one only if that one has caught up and stays. If both are stopping, both keep their
  // votes.
  if (mayShrink(situation) && working.length > 0) {
    const stopping = members.filter((member) => conditionOf(situation, member).isStopping);
    for (const member of stopping) chosen.delete(member);
  }
  return chosen;
}

/**
 * Whether a stopping voter gives up its vote even if no learner takes it. That holds for a cluster of two voters that
 * has never had the configured number. Say that S1 runs alone, and a rolling update starts S2, which becomes a voter.
 * If S1 stopped with its vote, S2 would have no majority. A cluster that has had all its voters does not shrink,
 * because it is expected to keep each write on several disks.
 */
function mayShrink({ members, mostVoters, wantedVoters }: Situation): boolean {
  return members.filter(isVoter).length === 2 && mostVoters < wantedVoters;
}

/** The members that may have a vote, the best one first. */
function rankForVotes(situation: Situation, members: readonly Member[]): Member[] {
  const voters = members.filter(isVoter);
  // Among equals the leader comes first, because taking its vote costs an election.
  const leaderFirst = [...voters.filter(({ id }) => id === situation.leader), ...voters];
  const ranks = [
    // Voters that have caught up and are not stopping keep their votes.
    leaderFirst.filter((member) => canVote(situation, member)),
    // So do voters that are behind or briefly silent, or else every hiccup would change the membership.
    voters.filter((member) => isStaying(situation, member)),
    // Learners take the votes that are left.
    members.filter((member) => !isVoter(member) && canVote(situation, member)),
    // Without enough learners, stopping voters keep their votes, and after them dead ones. Their disks may return.
    leaderFirst.filter((member) => !conditionOf(situation, member).isDead),
    voters,
  ];
  return [...new Set(ranks.flat())];
}

/**
 * Removes the learners that are gone. This function removes no voter: an earlier block must have made it a learner.
 */
function removeAbsentLearners(situation: Situation, members: readonly Member[]): Member[] {
  const voters = [...situation.members, ...members].filter(isVoter).map(({ id }) => id);
  return members.filter((member) => voters.includes(member.id) || !isGone(situation, member, members));
}

function isGone(situation: Situation, member: Member, members: readonly Member[]): boolean {
  const { hasExpired, isDead } = conditionOf(situation, member);
  if (hasExpired) return true;
  // A live, newer member at the same address is most likely the same instance on an empty volume, so the old member can
  // be removed before `removeAfterMs`.
  const isDisplaced = members.some(
    (other) => other.address === member.address && other.since > member.since && conditionOf(situation, other).isLive,
  );
  return isDead && isDisplaced;
}

function admitJoiners(situation: Situation, members: readonly Member[]): Member[] {
  const admitted = [...members];
  for (const { id, address, disk } of situation.joins) {
    // The request is a late copy of one that was granted.
    if (situation.members.some((member) => member.disk === disk)) continue;
    const joiner: Member = { id, address, role: 'learner', disk, since: situation.height + 1, replaces: false };
    const former = admitted.find((member) => member.id === id);
    if (!former) {
      if (admitted.length < maxMembers) admitted.push(joiner);
    } else if (isAwaited(former) || conditionOf(situation, former).isDead) {
      // A new disk under the id of a member that is dead, or has no disk yet, takes that member's place and role. The
      // disk can vote on a block only once it has caught up.
      admitted[admitted.indexOf(former)] = { ...joiner, role: former.role };
    }
  }
  return admitted;
}

/** Whether a member would be a useful voter: it has caught up, and is not about to stop. */
function canVote(situation: Situation, member: Member): boolean {
  const { hasCaughtUp, isStopping } = conditionOf(situation, member);
  return hasCaughtUp && !isStopping;
}

function isStaying(situation: Situation, member: Member): boolean {
  const { isDead, isStopping } = conditionOf(situation, member);
  return !isDead && !isStopping;
}

function conditionOf({ conditions }: Situation, { id }: Member): Condition {
  return conditions.get(id)!;
}
