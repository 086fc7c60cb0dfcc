import { SynodError, type NodeId, type OperationId, type Time } from '@synod/kernel';
import { largePayloadBytes, transferMs } from '@synod/kernel/internal/slow-link-figures';
import { sameBallot, type Ballot } from '../ballot.js';
import { membersAfter, unknownServer } from './changes.js';
import type { Context } from './context.js';
import type { Route } from './election-state.js';
import type { Election } from './election.js';
import { isSettled, memberOf, type Batch, type Config } from './model.js';
import { noPreviousBatch, type Body, type Change, type MultiProtocol } from './protocol.js';

/** About how many bytes of each member's batches can wait at the leader. The replica sends no more at a time. */
const queuedBytesPerMember = 5 << 20;

interface PendingAppend {
  readonly operation: OperationId;
  readonly batch: Batch;
  /** Whether the batch is large, and may still be on its way to the leader. */
  isInTransit: boolean;
}

interface PendingChange {
  readonly operation: OperationId;
  readonly ticket: number;
  readonly id: number;
  readonly change: Change;
  /** The ballots of the leaders to which the change was sent. */
  readonly ballots: Ballot[];
}

interface PendingSync {
  /**
   * The id of the first `sync` message that was sent after this call arrived. An answer to an earlier message could be
   * stale.
   */
  readonly id: number;
  /** True for a sync of this server's own application. The others are dropped when the route to the leader changes. */
  readonly outlivesRoute: boolean;
  readonly done: (height: number) => void;
}

/** Sends this server's appends, syncs and changes to the leader until they are answered, and relays those of peers. */
export class Requests {
  readonly #context: Context;
  readonly #election: Election;
  #appends: PendingAppend[] = [];
  #changes: PendingChange[] = [];
  #syncs: PendingSync[] = [];
  /**
   * The id of the last sync or change. Ids start at a random number, so that an answer from before a restart matches no
   * new request.
   */
  #lastId: number;
  /** The route to the leader over which the pending requests were sent. */
  #route: Route | undefined;
  /** When the resend timer for appends last restarted. */
  #progressAt: Time = 0;
  /** When the leader was last seen working on a block, behind which this server's batches may be waiting. */
  #leaderBusyAt: Time = -Infinity;
  /** The height of this disk's admission (`Identity.since`) at the time when the pending appends were sent. */
  #since: number | undefined;

  constructor(context: Context, election: Election) {
    this.#context = context;
    this.#election = election;
    this.#since = context.identity.since;
    this.#lastId = Math.floor(context.options.random() * 2 ** 48);
  }

  /** The route to the leader. Undefined while no leader is known, or this disk is not admitted. */
  get route(): Route | undefined {
    return this.#context.identity.isAdmitted ? this.#election.route : undefined;
  }

  append(operation: OperationId, command: Extract<MultiProtocol['command'], { type: 'append' }>): void {
    const { self: origin, identity, now } = this.#context;
    const { ticket: sequence, count, hasIds, data } = command;
    if (this.#appends.length === 0) this.#progressAt = now;
    const batch = { origin, session: identity.session, sequence, count, hasIds, data };
    this.#appends.push({ operation, batch, isInTransit: false });
    this.#sendAppend(this.#appends.length - 1);
  }

  change(operation: OperationId, ticket: number, change: Change): void {
    const { config } = this.#context.log.head;
    if (change.type === 'remove' && !memberOf(config, change.id)) {
      return this.#context.fail(operation, unknownServer(config, change.id));
    }
    this.#changes.push({ operation, ticket, id: ++this.#lastId, change, ballots: [] });
    this.advanced();
    this.#sendChanges();
  }

  sync(operation: OperationId): void {
    this.#syncs.push({
      id: this.#lastId + 1,
      outlivesRoute: true,
      done: (height) => this.#context.done(operation, height),
    });
    this.#sendSync();
  }

  abandon(ticket: number): void {
    const isKept = (operation: OperationId, own: number): boolean => {
      if (own === ticket) this.#context.fail(operation, new SynodError('cancelled', 'abandoned', { definite: false }));
      return own !== ticket;
    };
    this.#appends = this.#appends.filter(({ operation, batch }) => isKept(operation, batch.sequence));
    this.#changes = this.#changes.filter((pending) => isKept(pending.operation, pending.ticket));
  }

  receive(from: NodeId, message: Body<'forward' | 'sync' | 'synced' | 'change' | 'declined'>): void {
    if (message.type === 'synced') return this.#synced(message.id, message.height);
    if (message.type === 'declined') return this.declined(message);
    if (!this.#election.isDirect) return; // relay only straight to the leader, so that requests cannot loop
    if (message.type !== 'sync') return this.#toLeader(message, from);
    const done = (height: number): void => this.#context.send(from, { type: 'synced', id: message.id, height });
    this.#syncs.push({ id: this.#lastId + 1, outlivesRoute: false, done });
    this.#sendSync();
  }

  declined(message: Body<'declined'>): void {
    const { origin, id, ballot, code, reason } = message;
    if (origin !== this.#context.self) return this.#context.send(origin, message);
    const pending = this.#changes.find((change) => change.id === id);
    if (!pending) return;
    this.#changes = this.#changes.filter((change) => change !== pending);
    // The failure is definite only if no other leader was asked, because another one may have proposed the change.
    const definite = pending.ballots.every((asked) => sameBallot(asked, ballot));
    this.#context.fail(pending.operation, new SynodError(code, reason, { definite }));
  }

  /** Answers the appends and changes that the committed blocks have completed. */
  advanced(): void {
    const { self, log, identity, now } = this.#context;
    const { head } = log;
    if (this.#changes.length > 0) this.settleChanges(head.config, isSettled(head));
    // A disk that waits to replace another has sent no batch. The watermark under its id is its predecessor's.
    if (!identity.isAdmitted) return;
    const mark = head.watermarks.find(({ origin }) => origin === self);
    if (mark?.session !== identity.session || identity.selfIn(head.config)?.since !== identity.since) return;
    while (this.#appends.length > 0 && this.#appends[0]!.batch.sequence <= mark.sequence) {
      this.#context.done(this.#appends.shift()!.operation);
      this.#progressAt = now;
    }
  }

  /**
   * Answers the pending changes that `config` fulfils or makes invalid. Except for a replacement, success is reported
   * only when `settled`, that is, once a further block is committed.
   */
  settleChanges(config: Config, settled: boolean): void {
    this.#changes = this.#changes.filter(({ operation, change }) => {
      const outcome = membersAfter(config, change, config.height + 1);
      if (outcome instanceof SynodError) this.#context.fail(operation, outcome);
      else if (outcome || !(settled || change.type === 'replace')) return true;
      else this.#context.done(operation, memberOf(config, change.id)?.since);
      return false;
    });
  }

  /**
   * If the route to the leader has changed, resends this server's own requests, and drops the syncs that belonged to the
   * former route.
   */
  review(): void {
    this.#checkAdmission();
    if (this.route === this.#route) return;
    this.#route = this.route;
    this.#syncs = this.#syncs.filter(({ outlivesRoute }) => outlivesRoute);
    for (const append of this.#appends) append.isInTransit = false;
    this.#progressAt = -Infinity;
    this.tick();
  }

  /** A long message from this peer is arriving. If it comes from the leader's side, it is probably a block. */
  arriving(peer: NodeId): void {
    if (peer === this.#route?.via) this.#leaderBusyAt = this.#context.now;
  }

  tick(): void {
    const { now, log } = this.#context;
    if (this.#syncs.length > 0) this.#sendSync();
    this.#sendChanges();
    if (log.accepted) this.#leaderBusyAt = now;
    if (!this.#seemsLost()) return;
    this.#progressAt = now;
    for (const [at, { isInTransit }] of this.#appends.entries()) {
      if (!isInTransit) this.#sendAppend(at);
    }
  }

  /**
   * Whether the pending batches should be resent. The leader does not confirm a batch, so only a timeout can show that
   * one was lost. Large batches also wait while the leader is busy, but at most until it could have sent all that the
   * members can queue there.
   */
  #seemsLost(): boolean {
    const { now, timeoutMs, log } = this.#context;
    const waitedMs = now - this.#progressAt;
    if (waitedMs < timeoutMs) return false;
    if (!this.#appends.some(({ batch }) => isLarge(batch))) return true;
    const isLeaderIdle = now - this.#leaderBusyAt >= timeoutMs;
    return isLeaderIdle || waitedMs >= transferMs(log.head.config.members.length * queuedBytesPerMember);
  }

  /**
   * Fails the pending appends if this disk was admitted a second time. The log then forgets which of its batches are
   * committed, so resending one could commit it twice.
   */
  #checkAdmission(): void {
    const { self, identity } = this.#context;
    if (identity.since === this.#since) return;
    for (const { operation } of this.#since === undefined ? [] : this.#appends.splice(0)) {
      const message = `${self} was admitted again before it learned of the commit; the outcome is unknown`;
      this.#context.fail(operation, new SynodError('unavailable', message, { definite: false }));
    }
    this.#since = identity.since;
  }

  #sendAppend(at: number): void {
    const since = this.#since;
    if (since === undefined) return;
    const append = this.#appends[at]!;
    const { batch } = append;
    const previous = this.#appends[at - 1]?.batch.sequence ?? noPreviousBatch;
    this.#toLeader({ type: 'forward', batch, since, previous });
    const crossesLink = this.route !== undefined && !this.#election.leader;
    if (crossesLink && isLarge(batch)) this.#watchTransit(append);
  }

  /**
   * Sends a sync behind a batch. A link delivers in order, so the answer shows that the batch has arrived or is lost,
   * however slow the link is.
   */
  #watchTransit(append: PendingAppend): void {
    const done = (): void => {
      append.isInTransit = false;
      this.#leaderBusyAt = this.#context.now;
    };
    append.isInTransit = true;
    this.#syncs.push({ id: this.#lastId + 1, outlivesRoute: false, done });
    this.#sendSync();
  }

  #sendChanges(): void {
    const ballot = this.route?.ballot;
    if (!ballot) return;
    const { self: origin, log } = this.#context;
    for (const { id, change, ballots } of this.#changes) {
      if (ballots.at(-1) !== ballot) ballots.push(ballot);
      this.#toLeader({ type: 'change', origin, id, ballot, base: log.head.config.height, change });
    }
  }

  #sendSync(): void {
    const { leader } = this.#election;
    const id = ++this.#lastId;
    if (leader) leader.read((height) => this.#synced(id, height));
    else if (this.route) this.#context.send(this.route.via, { type: 'sync', id });
  }

  #synced(id: number, height: number): void {
    if (id > this.#lastId) return;
    while (this.#syncs.length > 0 && this.#syncs[0]!.id <= id) this.#syncs.shift()!.done(height);
  }

  #toLeader(message: Body<'forward' | 'change'>, from = this.#context.self): void {
    const { leader } = this.#election;
    if (!leader) {
      if (this.route) this.#context.send(this.route.via, message);
    } else if (message.type === 'forward') leader.forward(message);
    else leader.reconfiguration.request(from, message);
  }
}

function isLarge({ data }: Batch): boolean {
  return data.length >= largePayloadBytes;
}
