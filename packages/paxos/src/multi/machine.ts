import type { Input, Machine, NodeId, OperationId, Time } from '@synod/kernel';
import { sameBallot } from '../ballot.js';
import { CatchUp } from './catch-up.js';
import type { Context } from './context.js';
import { Election, type Route } from './election.js';
import { Follower } from './follower.js';
import { Founding } from './founding.js';
import { isSettled, type Head, type Pledge } from './model.js';
import { Presence } from './presence.js';
import { commitNoticeRound, stopEchoAt, type Message, type MultiProtocol, type Sender } from './protocol.js';
import { Requests } from './requests.js';
import type { Draft } from './snapshots.js';
import { MultiOutput } from './step.js';

/** One server of the log. It passes each input to the part that handles it. */
export class MultiPaxos implements Machine<MultiProtocol> {
  readonly context: Context;
  readonly #election: Election;
  readonly #requests: Requests;
  readonly #catchUp: CatchUp;
  readonly #follower: Follower;
  readonly #founding: Founding;
  readonly #presence: Presence;
  #hasBegun = false;
  #tickAt: Time;
  /** The head that the parts last acted on. */
  #head: Head;
  /** The snapshot that this server is taking. */
  #draft: Draft | undefined;
  readonly #retiring: OperationId[] = [];

  constructor(context: Context) {
    this.context = context;
    this.#election = new Election(context);
    this.#requests = new Requests(context, this.#election);
    this.#catchUp = new CatchUp(context);
    this.#founding = new Founding(context);
    this.#presence = new Presence(context);
    this.#follower = new Follower(context, this.#election, this.#presence);
    this.#tickAt = context.now;
    this.#head = context.log.head;
  }

  /** The leader, while this server can send it requests. */
  get route(): Route | undefined {
    return this.#requests.route;
  }

  /** False until an instance has caught up and taken any vacant vote. */
  get isReady(): boolean {
    return this.#presence.isReady;
  }

  /** Why an empty instance that knows of no cluster has founded none. */
  get whyNotFounded(): string | undefined {
    return this.#founding.problem;
  }

  /** @internal What an empty instance has promised about a founding. */
  get pledge(): Pledge {
    return this.#founding.pledge;
  }

  get hasGathered(): boolean {
    return this.#election.leader?.hasWork === true && !this.context.identity.end;
  }

  get hasHistory(): boolean {
    return this.context.identity.hasHistory;
  }

  clusterView(): ReturnType<Context['identity']['view']> {
    return this.context.identity.view();
  }

  get wakeAt(): Time | undefined {
    if (this.context.identity.end) return undefined;
    if (this.hasGathered) return this.context.now;
    return Math.min(this.#tickAt, this.#election.leader?.announceAt ?? Infinity);
  }

  step(input: Input<MultiProtocol>, now: Time): MultiOutput {
    const { context } = this;
    const effects = (context.effects = new MultiOutput());
    context.now = now;
    const { end } = context.identity;
    if (!end) {
      if (!this.#hasBegun) this.#begin();
      this.#election.excuse(context.pauses.notice(this.#tickAt));
      this.#handle(input);
      this.#review();
      context.log.save();
    } else if (input.kind === 'invoke') context.fail(input.id, end);
    else if (input.kind === 'deliver' && input.message.type === 'echo' && input.message.at === stopEchoAt) throw end;
    effects.head = context.log.head;
    return effects;
  }

  #begin(): void {
    const { identity, log, options } = this.context;
    this.#hasBegun = true;
    identity.begin();
    log.mostVoters.begin(log.head.config.members);
    const note = options.storeNote?.();
    if (note !== undefined && note !== log.note(0)) log.setNote(0, note);
  }

  #handle(input: Input<MultiProtocol>): void {
    switch (input.kind) {
      case 'invoke':
        return this.#invoke(input.id, input.command);
      case 'deliver':
        return this.#deliver(input.from, input.message, input.unproven);
      case 'link':
        return this.#link(input.peer, input.up);
      case 'wake':
        return this.#wake();
      case 'turn':
        return this.#election.leader?.turn();
    }
  }

  #invoke(id: OperationId, command: MultiProtocol['command']): void {
    const { log, snapshots } = this.context;
    switch (command.type) {
      case 'append':
        return this.#requests.append(id, command);
      case 'change':
        return this.#requests.change(id, command.ticket, command.change);
      case 'sync':
        return this.#requests.sync(id);
      case 'retire':
        this.#election.retired = true;
        this.#election.leader?.handOver();
        log.flush();
        if (this.#election.leader?.successor === undefined) break;
        this.#retiring.push(id);
        return;
      case 'handOver':
        this.#election.leader?.handOver(command.to);
        break;
      case 'resign':
        return this.#presence.resign(id, command.isRevoked);
      case 'discovered':
        this.#discovered(command);
        break;
      case 'abandon':
        this.#requests.abandon(command.ticket);
        break;
      case 'store':
        snapshots.add((this.#draft ??= snapshots.begin()), command.data);
        break;
      case 'seal':
        if (command.head) snapshots.seal(this.#draft ?? snapshots.begin(), command.head, command.reserved);
        else if (this.#draft) snapshots.discard(this.#draft);
        this.#draft = undefined;
        break;
      case 'pin':
        snapshots.pin(command.snapshot);
        break;
      case 'note':
        log.setNote(command.height, command.text);
        break;
      case 'applied':
        log.setApplied(command.height);
        break;
      case 'flush':
        log.flush();
    }
    this.context.done(id);
  }

  #discovered(findings: Extract<MultiProtocol['command'], { type: 'discovered' }>): void {
    const { log, identity } = this.context;
    const { ids, hasMetMember, mostVoters = 0, whySuperseded } = findings;
    this.#founding.discovered(ids);
    if (hasMetMember) this.#founding.sawMember();
    log.mostVoters.raiseTo(mostVoters);
    if (whySuperseded !== undefined) identity.endWith({ code: 'replaced', reason: whySuperseded });
  }

  #link(peer: NodeId, up: boolean): void {
    const { linked, peers, identity } = this.context;
    if (up) {
      linked.add(peer);
      identity.announce();
    } else {
      linked.delete(peer);
      peers.delete(peer);
      this.#catchUp.linkDown(peer);
      this.#follower.linkDown(peer);
    }
    this.#founding.link(peer, up);
    this.#election.link(peer, up);
  }

  #wake(): void {
    const { context } = this;
    const { now, self, tuning, options } = context;
    if (now >= (this.#election.leader?.announceAt ?? Infinity)) this.#election.leader!.announce();
    if (now < this.#tickAt) return;
    if (context.linked.size > 0) context.send(self, { type: 'echo', at: this.#tickAt + 1 });
    // At random intervals, or an event loop that is blocked at the same rhythm would seem punctual.
    this.#tickAt = now + (tuning.heartbeatMs * (1 + options.random())) / 2;
    context.identity.announce();
    this.#founding.tick();
    this.#election.tick();
    const leader = this.#election.isDirect ? this.route?.via : undefined;
    context.roles.tick(leader);
    this.#presence.tick(leader);
    this.#requests.tick();
    this.#catchUp.tick();
    context.snapshots.tick();
    context.log.flush();
  }

  #deliver(from: NodeId, message: Message, unproven: readonly NodeId[] = []): void {
    const { context } = this;
    const { self, identity, log } = context;
    const { sender } = message;
    if (from === self) return this.#dispatch(from, message, true);
    if (sender.since !== undefined) this.#founding.sawMember();
    const trust = identity.trust(from, sender);
    if (trust === 'former') {
      const { config } = log.head;
      if (message.type === 'members' || config.height === 0 || !isSettled(log.head)) return;
      return context.send(from, { type: 'members', disk: sender.disk, config });
    }
    if (message.type === 'pledge') return this.#founding.receive(from, message);
    if (message.type === 'introduce') return identity.introduced(from, message);
    if (message.type === 'acquainted') return identity.acquainted(from, message, unproven);
    if (message.type === 'join') return this.#election.leader?.reconfiguration.join(from, message);
    if (trust === 'unadmitted') return;
    if (message.type === 'members') {
      if (message.disk !== identity.disk) return;
      this.#founding.membersReported(message.config);
      identity.membersReported(from, message.config);
      if (identity.end) this.#requests.settleChanges(message.config, true);
      return;
    }
    if (!identity.takes(message)) return;
    const { head } = log;
    this.#hear(from, sender);
    if (log.head !== head) {
      this.#review();
      if (identity.end) return;
      // If the block changed the membership, the sender must be judged again.
      if (log.head.config !== head.config) return this.#deliver(from, message);
    }
    this.#dispatch(from, message, trust === 'member');
    this.#catchUp.from(from);
  }

  /** Notes how far a peer is. If it has committed the block that this server accepted, that block is chosen. */
  #hear(from: NodeId, { disk, since, height, ballot }: Sender): void {
    const { peers, now, log } = this.context;
    const offered = peers.get(from)?.offered ?? 0;
    peers.set(from, { heardAt: now, height, offered, founderDisk: since === 0 ? disk : undefined });
    const block = log.accepted?.block;
    if (block?.height === height && sameBallot(block.ballot, ballot)) log.commit(block);
  }

  #dispatch(from: NodeId, message: Message, isMember: boolean): void {
    const election = this.#election;
    switch (message.type) {
      case 'accept':
        return this.#follower.accept(message);
      case 'accepted':
        if (isMember) election.leader?.accepted(from, message);
        return;
      case 'heartbeat':
        if (election.follow(message.ballot) && message.round !== commitNoticeRound)
          this.#follower.acknowledge(from, message);
        return;
      case 'ack':
        if (isMember) election.leader?.acknowledged(from, message);
        return;
      case 'takeover':
        return election.takeOver(message.ballot);
      case 'probe':
      case 'stance':
      case 'prepare':
      case 'promise':
      case 'nack':
        return election.receive(from, message, isMember);
      case 'forward':
      case 'sync':
      case 'synced':
      case 'change':
      case 'declined':
        return this.#requests.receive(from, message);
      case 'fetch':
      case 'blocks':
      case 'offer':
      case 'pull':
      case 'chunk':
        return this.#catchUp.receive(from, message);
      case 'presence':
        return this.context.roles.report(from, message.sender.since, message);
      case 'cleared':
        return this.#presence.cleared(message);
      case 'echo':
        if (from === this.context.self) this.#follower.measure(message.at - 1);
        return;
      default:
    }
  }

  /** Lets each part act on what the step has changed. */
  #review(): void {
    const { log, identity } = this.context;
    const election = this.#election;
    do {
      if (log.head !== this.#head) this.#advanced();
      if (identity.end) return;
      for (const { to, message } of election.leader?.reconfiguration.declined.splice(0) ?? []) {
        if (to === this.context.self) this.#requests.declined(message);
        else this.context.send(to, message);
      }
      election.review();
      this.#requests.review();
    } while (log.head !== this.#head); // a sole voter commits an inherited block at once
    if (this.#retiring.length === 0 || !(election.route ?? election.isProbing)) return;
    log.flush();
    for (const id of this.#retiring.splice(0)) this.context.done(id);
  }

  #advanced(): void {
    const { log, identity } = this.context;
    const { head } = log;
    if (head.config !== this.#head.config) this.context.membersChanged(this.#head.config);
    this.#head = head;
    identity.review(head.config, isSettled(head));
    this.#requests.advanced();
    this.#election.leader?.advanced();
    this.#election.committed();
    if (this.#election.retired) log.flush();
    this.#follower.advanced(head);
  }
}
