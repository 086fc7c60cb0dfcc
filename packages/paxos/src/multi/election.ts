// Finds the leader, or becomes it. This is phase 1 of Paxos, with a pre-vote before it. `election-state.ts` lists the states.
//
// A server that misses its leader first probes, and prepares only if a majority hears no other leader. So a server that returns
// from a partition does not depose a healthy one. Any voter that reaches a majority can win, however short its log is, because it
// catches up before its promises count. Only the promises decide safety: every timeout here affects progress alone.
import { invariant, type NodeId, type Time } from '@synod/kernel';
import { checkTransition } from '@synod/kernel/internal/transitions';
import { compareBallots, noBallot, sameBallot, type Ballot } from '../ballot.js';
import { Backoff } from './backoff.js';
import type { Context } from './context.js';
import { successors, type Candidacy, type ElectionState, type PreVote, type Route } from './election-state.js';
import { Leader } from './leader.js';
import { isMajority } from './model.js';
import { notForElection, type Body, type Message, type Vote } from './protocol.js';

/** Why a server has given up its leader. It serves only the log. */
export interface LeaderLoss {
  readonly cause: 'silent' | 'unreachable' | 'no-majority' | 'handed-over' | 'members-changed' | 'outvoted';
}

/** One server's part in the election of a leader. */
export class Election {
  loss: LeaderLoss | undefined;
  /** The server is stopping, so it does not seek to lead. In every state it still follows and votes. */
  isRetired = false;
  readonly backoff: Backoff;
  readonly #context: Context;
  #state: ElectionState = { name: 'awaitingWinner' };
  /** When it gives up waiting for the leader, for a winner or for promises. A leader goes by its majority instead. */
  #suspectAt: Time;
  /** The election timeout that `#suspectAt` allows for. */
  #waitMs = Infinity;
  /** The highest ballot that a peer has named. The next ballot of this server must exceed it, or it would be refused. */
  #highest: Ballot = noBallot;
  /** Peers that reach the leader through this server, and when they last probed. */
  readonly #dependents = new Map<NodeId, Time>();

  constructor(context: Context) {
    this.#context = context;
    this.backoff = new Backoff(context);
    this.#suspectAt = context.now;
  }

  /** The way to the leader, which may be this server. */
  get route(): Route | undefined {
    return 'route' in this.#state ? this.#state.route : undefined;
  }

  /** The work of the leader, while that is this server. */
  get leader(): Leader | undefined {
    return 'leader' in this.#state ? this.#state.leader : undefined;
  }

  /** Whether this server is the leader or hears it. */
  get isDirect(): boolean {
    return this.#directBallot !== undefined;
  }

  /** Whether it neither has a leader nor expects one. */
  get isProbing(): boolean {
    return this.#state.name === 'probing';
  }

  /** When it gives up waiting for the leader or for an election. Undefined while it leads or probes. */
  get timeoutAt(): Time | undefined {
    const isWaiting = !this.leader && this.#suspectAt < Infinity;
    return isWaiting ? this.#suspectAt : undefined;
  }

  get isVoter(): boolean {
    return this.#context.identity.selfIn(this.#context.log.head.config)?.role === 'voter';
  }

  /** A leader was heard. Returns false, and informs it, if its ballot is outdated. */
  follow(ballot: Ballot): boolean {
    const { log, self } = this.#context;
    const known = [log.promised, this.#directBallot ?? noBallot];
    const higher = known.find((each) => compareBallots(ballot, each) < 0);
    // A leader gets its own proposals too, and does not follow itself.
    if (ballot.server === self) return higher === undefined;
    if (higher) {
      this.#context.send(ballot.server, { type: 'nack', promised: higher });
      return false;
    }
    this.#becomeFollower(ballot);
    return true;
  }

  /** `isMember`: whether the sender's vote counts. */
  receive(
    from: NodeId,
    message: Message<'probe' | 'stance' | 'prepare' | 'promise' | 'nack'>,
    isMember: boolean,
  ): void {
    switch (message.type) {
      case 'probe':
        // The sender does not hear the leader, and will learn from the answer that this server does.
        if (this.#state.name === 'following') this.#dependents.set(from, this.#context.now);
        return this.#answerProbe(from, message.at);
      case 'stance':
        return this.#takeStance(from, message, isMember);
      case 'prepare':
        return this.#answerPrepare(from, message.ballot);
      case 'promise':
        if (isMember) this.#takePromise(from, message);
        return;
      case 'nack':
        return this.#takeRefusal(message.promised);
    }
  }

  /** The leader has stepped down in favour of this server, which therefore needs no pre-vote. */
  takeOver(ballot: Ballot): void {
    if (compareBallots(ballot, this.#context.log.promised) < 0 || !this.isVoter || this.isRetired) return;
    this.#noteLoss('handed-over');
    const { route } = this;
    const hasLaterLeader = route !== undefined && compareBallots(ballot, route.ballot) < 0;
    if (!hasLaterLeader) this.#becomeCandidate(ballot);
  }

  link(peer: NodeId, up: boolean): void {
    if (up) {
      if (this.#preVote) this.#sendProbe();
      return;
    }
    const { leader } = this;
    this.#preVote?.willing.delete(peer);
    this.#dependents.delete(peer);
    leader?.linkDown(peer);
    // A closed link is certain, so there is no need to wait for the timeout.
    const awaited = this.route?.via ?? this.#context.log.promised.server;
    if (peer === awaited || leader?.hasMajority === false) {
      this.#noteLoss(leader ? 'no-majority' : 'unreachable');
      this.#beginProbing();
    }
  }

  /** This process was paused, so the last `ms` milliseconds do not count as silence of its peers. */
  excuse(ms: number): void {
    if (ms === 0) return;
    const { timeoutMs } = this.#context;
    // A pause counts as a share of the present timeout, which may have grown since the wait began.
    const growthMs = Math.max(0, timeoutMs - this.#waitMs);
    this.#waitMs += growthMs;
    if (this.route) this.#suspectAt += ms + growthMs;
    for (const peer of this.#context.peers.values()) peer.heardAt += ms;
    this.leader?.excuse(ms);
  }

  tick(): void {
    this.backoff.tick();
    const { now, timeoutMs, tuning } = this.#context;
    const { leader } = this;
    const hasWaitEnded = leader ? !leader.hasMajority : now >= this.#suspectAt;
    if (hasWaitEnded) {
      // A majority was willing just before, so its promises take longer than this.
      if (this.#candidacy) this.backoff.allowFor(timeoutMs);
      this.#noteLoss(leader ? 'no-majority' : 'silent');
      return this.#beginProbing();
    }
    leader?.tick();
    // Probes also measure the round trip, for as long as it may be slow.
    if (this.#preVote || leader?.isOverdue || timeoutMs > tuning.electionMs) this.#sendProbe();
    // A prepare or its answer may have been lost.
    const candidacy = this.#candidacy;
    if (candidacy && now - candidacy.at > tuning.heartbeatMs) this.#sendPrepare(candidacy);
  }

  /** Passes the news of a commit on to the peers that do not hear the leader. */
  committed(): void {
    for (const [peer, at] of this.#dependents) {
      if (this.#context.now - at < this.#context.timeoutMs) this.#answerProbe(peer, notForElection);
      else this.#dependents.delete(peer);
    }
  }

  /** Acts on all that this step has changed. */
  review(): void {
    const { log, identity } = this.#context;
    // A new disk may stand in for a lost one, whose promises it does not know.
    if (identity.isNew) return;
    const config = (this.leader ?? this.#candidacy)?.config;
    if (config && config !== log.head.config) {
      this.#noteLoss('members-changed');
      // The majorities of the new members need not overlap with the one that promised.
      if (this.isVoter && !this.isRetired) this.#becomeCandidate();
      else this.#beginProbing();
    }
    const { leader } = this;
    if (leader?.successor !== undefined) {
      this.#noteLoss('handed-over');
      this.#context.send(leader.successor, { type: 'takeover', ballot: leader.ballot });
      this.#awaitWinner();
    }
    if (this.#hasWonPreVote()) this.#becomeCandidate();
    if (this.#candidacy) this.#countPromises(this.#candidacy);
  }

  get #preVote(): PreVote | undefined {
    return 'preVote' in this.#state ? this.#state.preVote : undefined;
  }

  get #candidacy(): Candidacy | undefined {
    return this.#state.name === 'candidate' ? this.#state.candidacy : undefined;
  }

  /** The ballot of the leader, if this server is that or hears it without a relay. */
  get #directBallot(): Ballot | undefined {
    return this.#state.name === 'relayed' ? undefined : this.route?.ballot;
  }

  /** A server backs the sender of a probe only if it neither hears another leader nor awaits another winner. */
  #answerProbe(to: NodeId, at: number): void {
    const { log, now } = this.#context;
    const { name } = this.#state;
    const leader = this.#directBallot;
    const isElecting = (name === 'awaitingWinner' || name === 'candidate') && now < this.#suspectAt;
    const backed = leader?.server ?? (isElecting ? log.promised.server : to);
    this.#context.send(to, { type: 'stance', at, willing: backed === to, promised: log.promised, leader });
  }

  /** Takes the answer to a probe. */
  #takeStance(from: NodeId, { at, willing, promised, leader }: Body<'stance'>, isMember: boolean): void {
    const preVote = this.#preVote;
    this.#see(promised);
    if (isMember) this.backoff.answered(from, at);
    if (!preVote || at < preVote.since) return;
    if (willing && isMember) preVote.willing.set(from, this.#context.now);
    else preVote.willing.delete(from);
    if (this.#state.name !== 'contested') this.#considerRelay(from, leader, preVote);
  }

  /** `heard`: the ballot of the leader that the peer hears. */
  #considerRelay(peer: NodeId, heard: Ballot | undefined, preVote: PreVote): void {
    const { self, now, timeoutMs } = this.#context;
    const { route } = this;
    // A peer that names this server has yet to notice that it no longer leads.
    if (!heard || heard.server === self) {
      if (route?.via === peer) this.#enter({ name: 'probing', preVote });
      return;
    }
    // The peer is the leader itself, and its heartbeat is on the way.
    if (heard.server === peer) return;
    const isLaterLeader = !route || compareBallots(heard, route.ballot) > 0;
    if (isLaterLeader) this.#enter({ name: 'relayed', route: { ballot: heard, via: peer }, preVote });
    if (this.route?.via === peer) this.#suspectAt = now + timeoutMs;
  }

  /** Phase 1b. The answer is sent only once the promise is durable. */
  #answerPrepare(to: NodeId, ballot: Ballot): void {
    const { log } = this.#context;
    const isNews = compareBallots(ballot, log.promised) > 0;
    if (!log.promise(ballot)) return this.#context.send(to, { type: 'nack', promised: log.promised });
    if (isNews) this.#noteLoss('outvoted');
    // The heartbeat of the winner may have overtaken its prepare.
    const followsIt = this.route !== undefined && sameBallot(this.route.ballot, ballot);
    if (isNews && !followsIt) this.#awaitWinner();
    this.#context.send(to, { type: 'promise', ballot, accepted: log.accepted });
  }

  #takePromise(from: NodeId, promise: Message<'promise'>): void {
    const candidacy = this.#candidacy;
    if (candidacy && sameBallot(promise.ballot, candidacy.ballot)) candidacy.promises.set(from, promise);
  }

  /** A peer has promised this ballot, and refuses lower ones. */
  #takeRefusal(promised: Ballot): void {
    this.#see(promised);
    const own = (this.leader ?? this.#candidacy)?.ballot;
    if (!own || compareBallots(promised, own) <= 0) return;
    const state = this.#state;
    if (state.name === 'candidate') return this.#awaitWinner();
    // A leader stays one. If the majority still follows it, the pre-vote lets it take a higher ballot.
    if (state.name === 'leading') {
      this.#enter({ ...state, name: 'contested', preVote: this.#newPreVote() });
      this.#sendProbe();
    }
  }

  /** Notes the cause, in case this step ends the route. */
  #noteLoss(cause: LeaderLoss['cause']): void {
    if (this.route) this.loss = { cause };
  }

  #see(ballot: Ballot): void {
    if (ballot.round > this.#highest.round) this.#highest = ballot;
  }

  #enter(next: ElectionState): void {
    const { name } = this.#state;
    checkTransition('an election', successors, name, next.name);
    this.#state = next;
  }

  #becomeFollower(ballot: Ballot): void {
    // Ticks come at random, which is enough to keep followers from suspecting the leader all at once.
    this.#waitFor(1);
    // Those who watch the route take another object for another leader.
    const state = this.#state;
    if (state.name === 'following' && sameBallot(ballot, state.route.ballot)) return;
    this.#enter({ name: 'following', route: { ballot, via: ballot.server } });
  }

  #awaitWinner(): void {
    // The random part keeps rivals from beginning their next elections together.
    this.#waitFor(1 + this.#context.options.random() / 2);
    this.#enter({ name: 'awaitingWinner' });
  }

  /** Sets the end of the present wait, in election timeouts from now. */
  #waitFor(timeouts: number): void {
    const { now, timeoutMs } = this.#context;
    this.#waitMs = timeoutMs;
    this.#suspectAt = now + timeoutMs * timeouts;
  }

  /** A pre-vote that is under way keeps its answers. */
  #beginProbing(): void {
    this.#enter({ name: 'probing', preVote: this.#preVote ?? this.#newPreVote() });
    this.#suspectAt = Infinity;
    this.#sendProbe();
  }

  #newPreVote(): PreVote {
    return { since: Math.floor(this.#context.now), willing: new Map() };
  }

  #sendProbe(): void {
    const { now, linked, identity } = this.#context;
    if (!identity.isNew) this.#context.send(linked, { type: 'probe', at: Math.floor(now) });
  }

  /** A willing peer counts once this server has all its blocks, because only then would its promise count. */
  #hasWonPreVote(): boolean {
    const preVote = this.#preVote;
    if (!preVote || this.isRetired || !this.isVoter) return false;
    const { self, now, timeoutMs, log, peers, options } = this.#context;
    if (options.mayServe?.() === false) return false;
    return isMajority(log.head.config.members, (id) => {
      if (id === self) return true;
      const isWilling = now - (preVote.willing.get(id) ?? -Infinity) < timeoutMs;
      return isWilling && (peers.get(id)?.height ?? Infinity) <= log.head.height;
    });
  }

  /** Phase 1a, with a ballot above all that this server knows of. */
  #becomeCandidate(above = noBallot): void {
    const { self, log, now } = this.#context;
    const ballot = { round: Math.max(log.promised.round, this.#highest.round, above.round) + 1, server: self };
    log.promise(ballot); // durable before it is sent, so that no later start uses it again
    // Its own promise ends what it was before, like a promise to any other candidate.
    this.#awaitWinner();
    const candidacy: Candidacy = { ballot, config: log.head.config, at: now, promises: new Map() };
    this.#enter({ name: 'candidate', candidacy });
    this.#waitFor(2);
    this.#sendPrepare(candidacy);
  }

  /** Asks the voters whose promise is missing or does not count yet. */
  #sendPrepare({ ballot, config, promises }: Candidacy): void {
    const { self, log } = this.#context;
    const owes = (id: NodeId): boolean =>
      id !== self && (promises.get(id)?.sender.height ?? Infinity) > log.head.height;
    const voters = config.members.filter(({ id, role }) => role === 'voter' && owes(id)).map(({ id }) => id);
    this.#context.send(voters, { type: 'prepare', ballot });
  }

  /** A promise counts once this server has every block that its sender had committed. */
  #countPromises({ ballot, config, promises }: Candidacy): void {
    const { self, log } = this.#context;
    const { height } = log.head;
    const usable = new Map([...promises].filter(([, { sender }]) => sender.height <= height));
    if (!isMajority(config.members, (id) => id === self || usable.has(id))) return;
    // P2c: of the blocks that may have been chosen, the one with the highest ballot must be proposed again.
    let inherited: Vote | undefined = log.accepted;
    for (const { accepted } of usable.values()) {
      if (accepted?.block.height !== height + 1) continue;
      if (!inherited || compareBallots(accepted.ballot, inherited.ballot) > 0) inherited = accepted;
    }
    invariant(ballot.server === self, 'a server leads only with a ballot of its own');
    invariant(compareBallots(log.promised, ballot) >= 0, 'a leader counts its own promise');
    const leader = new Leader(this.#context, ballot, usable.keys(), inherited?.block);
    this.#enter({ name: 'leading', route: { ballot, via: self }, leader });
  }
}
