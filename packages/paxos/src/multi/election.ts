import type { NodeId, Time } from '@synod/kernel';
import { compareBallots, noBallot, sameBallot, type Ballot } from '../ballot.js';
import { Backoff } from './backoff.js';
import type { Context } from './context.js';
import { Leader } from './leader.js';
import { isMajority, type Config } from './model.js';
import { notForElection, type Body, type Message, type Vote } from './protocol.js';

/** The leader, as far as a server knows. */
export interface Route {
  readonly ballot: Ballot;
  /** Where requests go: to the leader, or to a peer that hears it while this server does not. */
  readonly via: NodeId;
}

/** Why a server has given up its leader. It serves only the log. */
export interface LeaderLoss {
  readonly cause: 'silent' | 'unreachable' | 'no-majority' | 'handed-over' | 'members-changed' | 'outvoted';
}

interface Candidacy {
  readonly ballot: Ballot;
  readonly config: Config;
  readonly at: Time;
  readonly promises: Map<NodeId, Message<'promise'>>;
}

/**
 * Finds the leader, or becomes it. A server first probes, and prepares only if a majority hears no other leader. Any
 * voter that reaches a majority can win, however short its log is, because it catches up first.
 */
export class Election {
  route: Route | undefined;
  leader: Leader | undefined;
  loss: LeaderLoss | undefined;
  /** It is stopping, and does not seek to lead. */
  retired = false;
  readonly backoff: Backoff;
  readonly #context: Context;
  #candidacy: Candidacy | undefined;
  /** While it probes: since when, and when each peer was last willing. */
  #probing: { readonly since: Time; readonly willing: Map<NodeId, Time> } | undefined;
  /** When it gives up waiting for the leader or for a candidate. */
  #suspectAt: Time;
  /** The timeout that this wait allows for. */
  #waitMs = Infinity;
  #highest: Ballot = noBallot;
  /** Peers that reach the leader through this server, and when they last probed. */
  readonly #dependents = new Map<NodeId, Time>();

  constructor(context: Context) {
    this.#context = context;
    this.backoff = new Backoff(context);
    this.#suspectAt = context.now;
  }

  /** Whether this server is the leader or hears it. */
  get isDirect(): boolean {
    return this.route !== undefined && this.route.via === this.route.ballot.server;
  }

  /** Whether it neither has a leader nor expects one. */
  get isProbing(): boolean {
    return this.#probing !== undefined;
  }

  get isVoter(): boolean {
    return this.#context.identity.selfIn(this.#context.log.head.config)?.role === 'voter';
  }

  /** A leader was heard. Returns false, and informs it, if its ballot is outdated. */
  follow(ballot: Ballot): boolean {
    const { log, self } = this.#context;
    const outdated = [log.promised, this.isDirect ? this.route!.ballot : noBallot].find(
      (known) => compareBallots(ballot, known) < 0,
    );
    if (ballot.server === self) return outdated === undefined;
    if (outdated) this.#context.send(ballot.server, { type: 'nack', promised: outdated });
    else this.#wait({ ballot, via: ballot.server });
    return outdated === undefined;
  }

  /** `isMember`: whether the sender's vote counts. */
  receive(
    from: NodeId,
    message: Message<'probe' | 'stance' | 'prepare' | 'promise' | 'nack'>,
    isMember: boolean,
  ): void {
    switch (message.type) {
      case 'probe':
        if (this.isDirect && !this.leader) this.#dependents.set(from, this.#context.now);
        return this.#answerProbe(from, message.at);
      case 'stance':
        return this.#takeStance(from, message, isMember);
      case 'prepare':
        return this.#promise(from, message.ballot);
      case 'promise':
        if (isMember && this.#candidacy && sameBallot(message.ballot, this.#candidacy.ballot)) {
          this.#candidacy.promises.set(from, message);
        }
        return;
      case 'nack':
        return this.#refused(message.promised);
    }
  }

  /** The leader has stepped down in favour of this server. */
  takeOver(ballot: Ballot): void {
    if (compareBallots(ballot, this.#context.log.promised) < 0 || !this.isVoter || this.retired) return;
    this.#mayLose('handed-over');
    if (!this.route || compareBallots(ballot, this.route.ballot) >= 0) this.#prepare(ballot);
  }

  link(peer: NodeId, up: boolean): void {
    if (up) {
      if (this.#probing) this.#probe();
      return;
    }
    this.#probing?.willing.delete(peer);
    this.#dependents.delete(peer);
    this.leader?.linkDown(peer);
    const awaited = this.route?.via ?? this.#context.log.promised.server;
    if (peer === awaited || this.leader?.hasMajority === false) {
      this.#mayLose(this.leader ? 'no-majority' : 'unreachable');
      this.#suspect();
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
    if (this.leader ? !this.leader.hasMajority : now >= this.#suspectAt) {
      // A majority was willing just before, so its promises take longer than this.
      if (this.#candidacy) this.backoff.allowFor(timeoutMs);
      this.#mayLose(this.leader ? 'no-majority' : 'silent');
      return this.#suspect();
    }
    this.leader?.tick();
    // Probes also measure the round trip, for as long as it may be slow.
    if (this.#probing || this.leader?.isOverdue || timeoutMs > tuning.electionMs) this.#sendProbe();
    if (this.#candidacy && now - this.#candidacy.at > tuning.heartbeatMs) this.#sendPrepare(this.#candidacy);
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
    if (identity.isNew) return;
    const config = (this.leader ?? this.#candidacy)?.config;
    if (config && config !== log.head.config) {
      this.#mayLose('members-changed');
      // The majorities of the new members need not overlap with the one that promised.
      if (this.isVoter && !this.retired) this.#prepare();
      else this.#suspect();
    }
    const { leader } = this;
    if (leader?.successor !== undefined) {
      this.#mayLose('handed-over');
      this.#context.send(leader.successor, { type: 'takeover', ballot: leader.ballot });
      this.#wait(undefined);
    }
    if (this.#mayPrepare()) this.#prepare();
    if (this.#candidacy) this.#countPromises(this.#candidacy);
  }

  #answerProbe(to: NodeId, at: number): void {
    const { log, now } = this.#context;
    const leader = this.isDirect ? this.route!.ballot : undefined;
    const isElecting = !this.route && !this.#probing && now < this.#suspectAt;
    const backed = leader?.server ?? (isElecting ? log.promised.server : to);
    this.#context.send(to, { type: 'stance', at, willing: backed === to, promised: log.promised, leader });
  }

  #takeStance(from: NodeId, { at, willing, promised, leader }: Body<'stance'>, isMember: boolean): void {
    const { self, now, timeoutMs } = this.#context;
    const probing = this.#probing;
    this.#see(promised);
    if (isMember) this.backoff.answered(from, at);
    if (!probing || at < probing.since) return;
    if (willing && isMember) probing.willing.set(from, now);
    else probing.willing.delete(from);
    if (this.leader) return;
    const { route } = this;
    if (!leader || leader.server === self) {
      if (route?.via === from) this.route = undefined;
      return;
    }
    if (leader.server === from) return; // its heartbeat is on the way
    if (!route || compareBallots(leader, route.ballot) > 0) this.route = { ballot: leader, via: from };
    if (this.route!.via === from) this.#suspectAt = now + timeoutMs;
  }

  #promise(to: NodeId, ballot: Ballot): void {
    const { log } = this.#context;
    const isNews = compareBallots(ballot, log.promised) > 0;
    if (!log.promise(ballot)) return this.#context.send(to, { type: 'nack', promised: log.promised });
    if (isNews) this.#mayLose('outvoted');
    if (isNews && !(this.route && sameBallot(this.route.ballot, ballot))) this.#wait(undefined);
    this.#context.send(to, { type: 'promise', ballot, accepted: log.accepted });
  }

  #refused(promised: Ballot): void {
    this.#see(promised);
    const own = (this.leader ?? this.#candidacy)?.ballot;
    if (!own || compareBallots(promised, own) <= 0) return;
    // A leader stays one. If the majority still follows it, the probe lets it take a higher ballot.
    if (!this.leader) this.#wait(undefined);
    else if (!this.#probing) this.#probe();
  }

  /** Notes the cause, in case this step ends the route. */
  #mayLose(cause: LeaderLoss['cause']): void {
    if (this.route) this.loss = { cause };
  }

  #see(ballot: Ballot): void {
    if (ballot.round > this.#highest.round) this.#highest = ballot;
  }

  /** Becomes a follower: of a leader, or of the winner of the election that has begun. */
  #wait(route: Route | undefined): void {
    const { now, timeoutMs, options } = this.#context;
    this.leader = this.#candidacy = this.#probing = undefined;
    this.#waitMs = timeoutMs;
    // Ticks come at random, which is enough to set followers apart. Rivals in an election need more.
    this.#suspectAt = now + timeoutMs * (route ? 1 : 1 + options.random() / 2);
    if (route && this.isDirect && sameBallot(route.ballot, this.route!.ballot)) return;
    this.route = route;
  }

  #suspect(): void {
    this.route = this.leader = this.#candidacy = undefined;
    this.#suspectAt = Infinity;
    this.#probe();
  }

  #probe(): void {
    this.#probing ??= { since: Math.floor(this.#context.now), willing: new Map() };
    this.#sendProbe();
  }

  #sendProbe(): void {
    const { now, linked, identity } = this.#context;
    if (!identity.isNew) this.#context.send(linked, { type: 'probe', at: Math.floor(now) });
  }

  #mayPrepare(): boolean {
    const probing = this.#probing;
    if (!probing || this.retired || !this.isVoter) return false;
    const { self, now, timeoutMs, log, peers, options } = this.#context;
    if (options.mayServe?.() === false) return false;
    return isMajority(log.head.config.members, (id) => {
      if (id === self) return true;
      const isWilling = now - (probing.willing.get(id) ?? -Infinity) < timeoutMs;
      return isWilling && (peers.get(id)?.height ?? Infinity) <= log.head.height;
    });
  }

  #prepare(above = noBallot): void {
    const { self, log, now, timeoutMs } = this.#context;
    const ballot = { round: Math.max(log.promised.round, this.#highest.round, above.round) + 1, server: self };
    log.promise(ballot); // durable before it is sent, so that no later start uses it again
    this.#wait(undefined);
    this.#suspectAt = now + 2 * timeoutMs;
    this.#candidacy = { ballot, config: log.head.config, at: now, promises: new Map() };
    this.#sendPrepare(this.#candidacy);
  }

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
    this.#candidacy = undefined;
    this.route = { ballot, via: self };
    this.leader = new Leader(this.#context, ballot, usable.keys(), inherited?.block);
  }
}
