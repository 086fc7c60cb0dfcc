// The relations between the servers of Multi-Paxos, which must hold after every step. Most of them show a bug long before it
// harms a client: a proposal is already wrong if another block could still be chosen, even if the luck of the run prevents
// that. The walk, the searches and the fixed seeds of the replica all use this judge.
//
// Promises and votes belong to a disk, and not to a server's id, because a new disk has forgotten those of its predecessor.
import type { NodeId } from '@synod/kernel';
import { compareBallots, noBallot, sameBallot, showBallot, type Ballot } from '../../src/ballot.js';
import type { Block, Config, Head, Member } from '../../src/multi/model.js';
import type { MultiProtocol, Vote } from '../../src/multi/protocol.js';
import { nameOfBatch, type Fact } from './facts.js';

type Table<T> = Readonly<Record<string, T>>;
type FactOf<Kind> = Fact & { readonly kind: Kind };

/** The block that one ballot has proposed for a height, and the disks that have voted for it. */
export interface Proposal {
  readonly ballot: Ballot;
  readonly block: string;
  readonly votes: readonly string[];
}

/** The log at one height, as the first server to reach it has seen it. */
interface Link {
  readonly block: string;
  readonly config: Config;
  readonly batches: readonly string[];
  readonly head?: string;
}

interface Call {
  readonly disk: string;
  readonly command: MultiProtocol['command'];
  /** For a sync: the committed height and all promises at its beginning, and by `DISK BALLOT` each confirmation since. */
  readonly read?: { readonly height: number; readonly promised: Table<Ballot>; readonly confirmed: Table<Ballot> };
}

export interface LogHistory {
  /** By height, from 0. */
  readonly chain: readonly Link[];
  /** The disk of each initial member. */
  readonly founders: Table<string>;
  /** By disk. */
  readonly promised: Table<Ballot>;
  /** By disk: the height of the latest membership that it has committed. */
  readonly memberships: Table<number>;
  /** By height, and then by ballot. */
  readonly proposals: Table<Table<Proposal>>;
  /** The calls that may still take effect. */
  readonly calls: Table<Call>;
  /** The height and checksum of each snapshot that a server has taken. */
  readonly snapshots: readonly string[];
}

export const emptyHistory: LogHistory = {
  chain: [],
  founders: {},
  promised: {},
  memberships: {},
  proposals: {},
  calls: {},
  snapshots: [],
};

/** Returns the history with one more fact, or throws an error that names the broken relation and the servers. */
export function judge(history: LogHistory, fact: Fact): LogHistory {
  switch (fact.kind) {
    case 'founder': {
      const known = history.founders[fact.server] ?? fact.disk;
      ensure(known === fact.disk, 'an initial member has one disk', () => `${fact.server} is admitted with a second`);
      return { ...history, founders: withEntry(history.founders, fact.server, fact.disk) };
    }
    case 'recovered':
    case 'stored':
      return afterWrite(history, fact);
    case 'sending':
      return beforeSending(history, fact);
    case 'sent':
      return afterSending(history, fact);
    case 'commit':
      return afterCommit(history, fact);
    case 'head': {
      const height = Math.max(fact.head.config.height, history.memberships[fact.disk] ?? 0);
      const memberships = withEntry(history.memberships, fact.disk, height);
      return withHead({ ...history, memberships }, fact.server, fact.head);
    }
    case 'snapshot': {
      const { head, checksum } = fact.manifest;
      const name = `${head.height} ${checksum}`;
      const isGenuine = fact.isOwn || history.snapshots.includes(name);
      ensure(isGenuine, 'a snapshot is installed as it was taken', () => `${fact.server} has another`);
      return withHead({ ...history, snapshots: withItem(history.snapshots, name) }, fact.server, head);
    }
    case 'call':
      return withCall(history, fact);
    case 'answer':
      return afterAnswer(history, fact);
  }
}

function afterWrite(history: LogHistory, fact: FactOf<'recovered' | 'stored'>): LogHistory {
  const { server, disk, promised, vote, height } = fact;
  const before = promiseOf(history, disk);
  ensure(compareBallots(promised, before) >= 0, 'a promise is kept', () => `${server} has lost ${showBallot(before)}`);
  checkKeepsVote(history, fact, height, vote);
  const next = { ...history, promised: withEntry(history.promised, disk, promised) };
  if (!vote || hasVoted(history, disk, vote.ballot, vote.block.height)) return next;
  // A crash may have come between a write and its report, so a recovered vote can be older than the promise.
  const isAllowed = fact.kind === 'recovered' || compareBallots(vote.ballot, before) >= 0;
  ensure(isAllowed, 'a promise is kept', () => `${server} votes for ${showBallot(vote.ballot)}`);
  return withVote(withProposal(next, server, vote), vote.block.height, vote.ballot, disk);
}

/** An acceptor that is at `height` must know its latest vote for the next block, and have no vote beyond that. */
function checkKeepsVote(history: LogHistory, { server, disk }: Fact, height: number, known: Vote | undefined): void {
  const votesAt = (at: number) => proposalsAt(history, at).filter(({ votes }) => votes.includes(disk));
  const isKept = votesAt(height + 1).every(({ ballot }) => compareBallots(known?.ballot ?? noBallot, ballot) >= 0);
  const problem = () => `${server} leaves out its vote above the height ${height}`;
  ensure(isKept && votesAt(height + 2).length === 0, 'a vote is kept and reported', problem);
}

function beforeSending(history: LogHistory, fact: FactOf<'sending' | 'sent'>): LogHistory {
  const { server, disk, message } = fact;
  if (message.type !== 'promise' && message.type !== 'accepted' && message.type !== 'ack') return history;
  const before = promiseOf(history, disk);
  const problem = () => `${server} sends ${message.type} ${showBallot(message.ballot)} after ${showBallot(before)}`;
  ensure(compareBallots(message.ballot, before) >= 0, 'a promise is kept', problem);
  if (message.type === 'promise') checkKeepsVote(history, fact, message.sender.height, message.accepted);
  if (message.type !== 'ack') return history;
  const calls = Object.entries(history.calls).map(([id, { read, ...call }]) => {
    const confirmed = read && withEntry(read.confirmed, `${disk} ${showBallot(message.ballot)}`, message.ballot);
    return [id, { ...call, read: confirmed && { ...read, confirmed } }] as const;
  });
  return { ...history, calls: Object.fromEntries(calls) };
}

function afterSending(history: LogHistory, { server, disk, message }: FactOf<'sending' | 'sent'>): LogHistory {
  const problem = () => `${server} sends ${message.type} without it`;
  if (message.type === 'promise') {
    ensure(compareBallots(promiseOf(history, disk), message.ballot) >= 0, 'a promise is durable first', problem);
  }
  // The step that votes may go on to commit the block, and then stores no vote.
  if (message.type === 'accepted' && message.height >= history.chain.length) {
    // It may also vote again under a higher ballot, and then stores only that vote, which stands for both.
    const stored = proposalsAt(history, message.height).filter(({ votes }) => votes.includes(disk));
    const isDurable = stored.some(({ ballot }) => compareBallots(ballot, message.ballot) >= 0);
    ensure(isDurable, 'a vote is durable first', problem);
    return withVote(history, message.height, message.ballot, disk);
  }
  if (message.type !== 'accept') return history;
  checkProposal(history, server, message);
  return withProposal(history, server, message);
}

/**
 * The invariant of Paxos: a majority has promised the ballot, and no lower ballot has chosen another block, or still can. It
 * still can if a majority consists of its voters and of acceptors that have promised nothing higher.
 */
function checkProposal(history: LogHistory, server: NodeId, { ballot, block }: Vote): void {
  const { config } = history.chain[block.height - 1]!;
  const subject = () => `${server} proposes for the height ${block.height} under ${showBallot(ballot)}`;
  const hasPromised = (disk: string) => compareBallots(promiseOf(history, disk), ballot) >= 0;
  ensure(isMajority(history, config, hasPromised), 'a majority has promised each ballot that proposes', subject);
  // A deposed leader may still act on a request that its successor has answered, but only at a height that is decided.
  const isOpen = block.height >= history.chain.length;
  if (isOpen && block.members && sameBallot(block.ballot, ballot)) checkChange(history, config, block, subject);
  for (const lower of proposalsAt(history, block.height)) {
    if (compareBallots(lower.ballot, ballot) >= 0 || lower.block === nameOfBlock(block)) continue;
    const mayVote = (disk: string) =>
      lower.votes.includes(disk) || compareBallots(promiseOf(history, disk), lower.ballot) <= 0;
    const problem = () => `${subject()} another block than ${lower.ballot.server} under ${showBallot(lower.ballot)}`;
    ensure(!isMajority(history, config, mayVote), 'a higher ballot proposes the block that may be chosen', problem);
  }
}

function withProposal(history: LogHistory, server: NodeId, { ballot, block }: Vote): LogHistory {
  const atHeight = history.proposals[block.height] ?? {};
  const known = atHeight[showBallot(ballot)] ?? { ballot, block: nameOfBlock(block), votes: [] };
  const problem = () => `${server} has a second one for the height ${block.height} under ${showBallot(ballot)}`;
  ensure(known.block === nameOfBlock(block), 'a ballot proposes one block for a height', problem);
  const proposals = { ...history.proposals, [block.height]: withEntry(atHeight, showBallot(ballot), known) };
  return { ...history, proposals };
}

function withVote(history: LogHistory, height: number, ballot: Ballot, voter: string): LogHistory {
  const atHeight = history.proposals[height]!;
  const known = atHeight[showBallot(ballot)]!;
  const proposal = { ...known, votes: withItem(known.votes, voter) };
  const proposals = { ...history.proposals, [height]: withEntry(atHeight, showBallot(ballot), proposal) };
  return { ...history, proposals };
}

function afterCommit(history: LogHistory, { server, disk, block }: FactOf<'commit'>): LogHistory {
  const { chain } = history;
  const name = nameOfBlock(block);
  const subject = () => `${server} commits block ${block.height}`;
  if (block.height < chain.length) {
    ensure(chain[block.height]!.block === name, 'one block is committed at a height', subject);
    return history;
  }
  const { config } = chain[block.height - 1]!;
  const isVotedFor = (proposal: Proposal) => isMajority(history, config, (voter) => proposal.votes.includes(voter));
  const isChosen = proposalsAt(history, block.height).some((each) => each.block === name && isVotedFor(each));
  const isOnlyVoter = isMajority(history, config, (voter) => voter === disk);
  ensure(isChosen || isOnlyVoter, 'a majority of the voters has voted for each committed block', subject);
  const batches = block.batches.map((batch) => nameOfBatch(batch, memberIn(config, batch.origin)?.since));
  const all = [...chain.flatMap((link) => link.batches), ...batches];
  ensure(new Set(all).size === all.length, 'a batch is committed once', subject);
  const next = block.members ? { height: block.height, members: block.members } : config;
  return { ...history, chain: [...chain, { block: name, config: next, batches }] };
}

/**
 * Servers join and are promoted by themselves. Every other change needs an unanswered request, from a server that has seen
 * the membership which it changes. Otherwise a late request could undo a later change.
 */
function checkChange({ calls, memberships }: LogHistory, config: Config, block: Block, subject: () => string): void {
  const isSettled = config.height === 0 || config.height < block.height - 1;
  ensure(isSettled, 'a further block follows each change of members', subject);
  const informed = Object.values(calls).filter(({ disk }) => (memberships[disk] ?? 0) >= config.height);
  const requests = informed.flatMap(({ command }) => (command.type === 'change' ? [command.change] : []));
  for (const before of config.members) {
    const after = block.members!.find(({ id }) => id === before.id);
    const type = requestFor(before, after);
    const isRequested =
      type === undefined || requests.some((change) => change.id === before.id && change.type === type);
    ensure(isRequested, 'a change of members follows a current request', () => `${subject()}, for ${before.id}`);
  }
}

function requestFor(before: Member, after: Member | undefined): string | undefined {
  if (!after) return 'remove';
  const isJoining = before.disk === '' && before.since > 0;
  if (isJoining) return undefined;
  if (after.since !== before.since) return 'replace';
  return (after.role === 'learner') === (before.role === 'learner') ? undefined : 'add';
}

/** The addresses of the initial members come from each server's options, so they may differ. */
function withHead(history: LogHistory, server: NodeId, head: Head): LogHistory {
  const { height, config } = head;
  const members = config.members.map(({ id, role, disk, since }) => [id, role, disk, since]);
  const watermarks = head.watermarks.map(({ origin, session, sequence }) => [origin, session, sequence]);
  const fields = [showBallot(head.ballot), head.index, head.time, head.hasIds, config.height, members, watermarks];
  const text = JSON.stringify(fields);
  if (history.chain.length === 0 && height === 0) {
    return { ...history, chain: [{ block: '', config, batches: [], head: text }] };
  }
  const link = history.chain[height];
  const isSame = link !== undefined && (link.head ?? text) === text;
  ensure(isSame, 'heads at one height agree', () => `${server} has ${text} at ${height}, and others ${link?.head}`);
  return link!.head ? history : { ...history, chain: history.chain.with(height, { ...link!, head: text }) };
}

function withCall(history: LogHistory, { id, disk, command }: FactOf<'call'>): LogHistory {
  if (command.type !== 'sync' && command.type !== 'append' && command.type !== 'change') return history;
  const read = { height: history.chain.length - 1, promised: history.promised, confirmed: {} };
  const call = command.type === 'sync' ? { disk, command, read } : { disk, command };
  return { ...history, calls: withEntry(history.calls, id, call) };
}

function afterAnswer(history: LogHistory, { server, id, result, batches }: FactOf<'answer'>): LogHistory {
  const { [id]: call, ...calls } = history.calls;
  const mayStillHappen = result.type === 'error' && !result.error.definite;
  if (!call || mayStillHappen) return history;
  if (result.type === 'error') return { ...history, calls };
  const subject = () => `${server} answers ${call.command.type} with the height ${result.height}`;
  if (call.read) checkRead(history, call.read, result.height, subject);
  if (call.command.type === 'append') {
    const committed = history.chain.slice(0, result.height + 1).flatMap((link) => link.batches);
    ensure(committed.includes(batches + call.command.ticket), 'an answered append is in the log', subject);
  }
  return { ...history, calls };
}

/**
 * A majority must confirm one ballot after the read has begun, and the ballot's owner confirms by having promised no higher
 * one. So once a majority has promised a higher ballot, no later read is answered on the old ballot's authority.
 */
function checkRead(history: LogHistory, read: NonNullable<Call['read']>, height: number, subject: () => string): void {
  const isCurrent = height >= read.height && height < history.chain.length;
  ensure(isCurrent, 'a sync covers all that was committed before it', () => `${subject()}, after ${read.height}`);
  const { config } = history.chain[height]!;
  const isConfirmed = (ballot: Ballot): boolean =>
    isMajority(history, config, (disk, id) => {
      if (id === ballot.server) return compareBallots(read.promised[disk] ?? noBallot, ballot) <= 0;
      return `${disk} ${showBallot(ballot)}` in read.confirmed;
    });
  // The only voter needs no confirmation, so its ballot is found among the promises.
  const ballots = [read.confirmed, read.promised, history.promised].flatMap((table) => Object.values(table));
  ensure(ballots.some(isConfirmed), 'a majority confirms the leader after a sync has begun', subject);
}

/** Counts by itself, so that a bug in the protocol's own function cannot hide. */
function isMajority(history: LogHistory, config: Config, holds: (disk: string, id: NodeId) => boolean): boolean {
  const voters = config.members.filter(({ role }) => role === 'voter');
  const holding = voters.filter(({ id, disk }) => holds(disk || (history.founders[id] ?? ''), id));
  return 2 * holding.length > voters.length;
}

function promiseOf(history: LogHistory, disk: string): Ballot {
  return history.promised[disk] ?? noBallot;
}

export function proposalsAt(history: LogHistory, height: number): Proposal[] {
  return Object.values(history.proposals[height] ?? {});
}

function hasVoted(history: LogHistory, disk: string, ballot: Ballot, height: number): boolean {
  return proposalsAt(history, height).some((each) => sameBallot(each.ballot, ballot) && each.votes.includes(disk));
}

function memberIn(config: Config, id: NodeId): Member | undefined {
  return config.members.find((member) => member.id === id);
}

function nameOfBlock({ ballot, batches, members = [] }: Block): string {
  const content = [...batches.map((batch) => nameOfBatch(batch)), ...members.map(({ id, role }) => `${id}:${role}`)];
  return `${showBallot(ballot)} [${content.join(' ')}]`;
}

function ensure(holds: boolean, relation: string, problem: () => string): void {
  if (!holds) throw new Error(`not "${relation}": ${problem()}`);
}

/** Tables and lists are kept sorted, so that a search recognizes equal histories. */
function withEntry<T>(table: Table<T>, key: string, value: T): Table<T> {
  const entries = Object.entries({ ...table, [key]: value });
  return Object.fromEntries(entries.sort(([one], [other]) => (one < other ? -1 : 1)));
}

function withItem(items: readonly string[], item: string): readonly string[] {
  return items.includes(item) ? items : [...items, item].sort();
}
