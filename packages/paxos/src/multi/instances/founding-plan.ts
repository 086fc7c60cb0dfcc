// The rules for a *plan*, which is a proposal to bootstrap a cluster, as pure functions of the messages of its
// *parties*, the servers that it names. A party *pledges* itself by durably promising to back no other plan. The
// *founders* are the parties that vote on the plan, and become the initial members. `founding.ts` runs the protocol.
import { quorumSize, type NodeId } from '@synod/kernel';
import type { Plan } from '../model.js';
import type { Body } from '../protocol.js';

/** A server that a plan names. */
export type Party = Plan['group'][number];

/**
 * An empty server's `pledge` message, with its id and disk. Once a server has a plan or a vote, it keeps it for the
 * rest of the round, so a plan or vote in an old statement stays valid for its round.
 */
export type Statement = Body<'pledge'> & { readonly id: NodeId; readonly disk: string };

/** The last statement of this server, and of each connected peer that has sent one. */
export type Statements = ReadonlyMap<NodeId, Statement>;

/**
 * Drafts a plan to bootstrap a cluster of these servers, if all are able to back it and enough are willing to be
 * voters. Only the first server in the plan may propose it, so that plans rarely compete.
 */
export function draftPlan(servers: readonly Statement[], voters: number): Plan | undefined {
  // A server cannot back the plan if it already backs another, or cannot rule out that a cluster exists (`waits`).
  if (servers.some(({ stance, plan }) => stance === 'waits' || plan !== undefined)) return undefined;
  const byId = [...servers].sort((a, b) => (a.id < b.id ? -1 : 1));
  const willing = byId.filter(({ stance }) => stance === 'founds');
  const consenting = byId.filter(({ stance }) => stance === 'consents');
  if (willing.length < voters) return undefined;
  const group = [...willing, ...consenting].map(({ id, address, disk, round }) => ({ id, address, disk, round }));
  return { founders: voters, group };
}

/** The parties that vote on a plan, and become the first voters of its cluster. */
export function foundersOf({ founders, group }: Plan): Party[] {
  return group.slice(0, founders);
}

/**
 * The last statement of a server that the plan names. Undefined if there is none from that server, or if it comes from
 * another disk than the one in the plan.
 */
export function statementOf({ id, disk }: Party, statements: Statements): Statement | undefined {
  const statement = statements.get(id);
  return statement?.disk === disk ? statement : undefined;
}

/**
 * Whether every party has pledged itself to the plan. None of them can then take part in another bootstrap, unless this
 * plan fails.
 */
export function isFullyPledged(plan: Plan, statements: Statements): boolean {
  // A yes vote proves that some founder has seen all pledges, including any that have not reached this server.
  if (countVotes(plan, statements).yes > 0) return true;
  return plan.group.every((party) => isSame(statementOf(party, statements)?.plan, plan));
}

/** Whether a majority of the founders has voted yes. */
export function isChosen(plan: Plan, statements: Statements): boolean {
  return countVotes(plan, statements).yes >= quorumSize(plan.founders);
}

/** Whether the statements show that the plan can never be chosen. Nothing else frees a server from its pledge. */
export function hasFailed(plan: Plan, statements: Statements): boolean {
  const possibleYes = plan.founders - countVotes(plan, statements).no;
  if (possibleYes < quorumSize(plan.founders)) return true;
  return plan.group.some((party) => hasRuledOut(party, plan, statements));
}

function hasRuledOut(party: Party, plan: Plan, statements: Statements): boolean {
  const statement = statementOf(party, statements);
  if (!statement) return false;
  // The party has moved on to a later round, so it either never backed this plan or has seen it fail.
  if (statement.round > party.round) return true;
  // A party backs at most one plan in a round, so backing another one rules this one out.
  return statement.round === party.round && statement.plan !== undefined && !isSame(statement.plan, plan);
}

function countVotes(plan: Plan, statements: Statements): { readonly yes: number; readonly no: number } {
  const votes = foundersOf(plan)
    .map((party) => statementOf(party, statements))
    .filter((statement) => isSame(statement?.plan, plan))
    .map((statement) => statement!.vote);
  return {
    yes: votes.filter((vote) => vote === true).length,
    no: votes.filter((vote) => vote === false).length,
  };
}

/** A server proposes at most one plan in a round, and comes first in it. So the first party identifies a plan. */
function isSame(a: Plan | undefined, b: Plan): boolean {
  if (!a) return false;
  const proposerOfA = a.group[0]!;
  const proposerOfB = b.group[0]!;
  return proposerOfA.disk === proposerOfB.disk && proposerOfA.round === proposerOfB.round;
}
