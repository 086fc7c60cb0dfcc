import type { NodeId, Time } from '@synod/kernel';
import { sameBallot } from '../ballot.js';
import type { Context } from './context.js';
import type { Election } from './election.js';
import { isMajority, type Head } from './model.js';
import type { Presence } from './instances/presence.js';
import { divergedDelayMs, type Body } from './protocol.js';

/**
 * `weight` is the share of one sample in the moving average `Context.delayMs`. `mostMs` caps a sample, so that one long
 * pause fades quickly.
 */
const delaySample = { weight: 0.3, mostMs: 200 };
/**
 * A server times its writes with an `echo` message to itself, which arrives once they are durable. If the echo takes
 * longer than this while no tick is missed, and the election timeout is above `electionMs`, the disk counts as slow.
 */
const slowWriteMs = 125;

/** Answers a leader's proposals and heartbeats, and measures how quickly this server can. */
export class Follower {
  readonly #context: Context;
  readonly #election: Election;
  readonly #presence: Presence;
  /** A proposal that arrived before the blocks below it. */
  #early: Body<'accept'> | undefined;
  #lastHeartbeat: Body<'heartbeat'> | undefined;
  #hasSlowDisk = false;

  constructor(context: Context, election: Election, presence: Presence) {
    this.#context = context;
    this.#election = election;
    this.#presence = presence;
  }

  accept(message: Body<'accept'>): void {
    const context = this.#context;
    const { log } = context;
    const { ballot, block } = message;
    if (!this.#election.follow(ballot)) return;
    if (block.height > log.head.height + 1) {
      this.#early = message;
      return;
    }
    // The proposed height is already committed here. The nack's header carries this server's height, from which the
    // leader can catch up.
    if (block.height <= log.head.height) return context.send(ballot.server, { type: 'nack', promised: log.promised });
    if (log.accept({ ballot, block })) context.send(ballot.server, { type: 'accepted', ballot, height: block.height });
  }

  /**
   * A long message from this peer is arriving. If the peer leads, its heartbeats wait behind that message, so the last one is
   * handled again, as if the network had duplicated it. Neither server then gives the other up, and no new read is confirmed.
   */
  arriving(peer: NodeId): void {
    const heartbeat = this.#lastHeartbeat;
    const { route } = this.#election;
    if (heartbeat?.ballot.server !== peer || !route || !sameBallot(route.ballot, heartbeat.ballot)) return;
    if (this.#election.follow(heartbeat.ballot)) this.acknowledge(peer, heartbeat);
  }

  acknowledge(to: NodeId, heartbeat: Body<'heartbeat'>): void {
    this.#lastHeartbeat = heartbeat;
    const { ballot, round } = heartbeat;
    const { self, linked, log, snapshots, options } = this.#context;
    // A server with a slow disk reports the maximum delay. Between two writes it would measure a short one, so slow
    // servers would keep handing the leadership to each other.
    const measuredMs = this.#hasSlowDisk ? delaySample.mostMs : this.#context.delayMs;
    const hasDiverged = options.hasDiverged?.() === true;
    const delayMs = hasDiverged ? divergedDelayMs : measuredMs;
    const { config } = log.head;
    const isConnected = isMajority(config.members, (id) => id === self || linked.has(id));
    const lacksState = hasDiverged || (options.applied?.() ?? Infinity) < Math.max(config.height, snapshots.first - 1);
    const isStopping = this.#election.isRetired || this.#presence.hasResigned;
    const canLead = isConnected && !isStopping && (this.#election.isVoter || !lacksState);
    this.#context.send(to, { type: 'ack', ballot, round, delayMs: canLead ? Math.round(delayMs) : undefined });
  }

  measure(since: Time): void {
    this.#election.backoff.measure(since);
    this.#judgeDisk(since);
    const sample = Math.max(0, Math.min(this.#context.now - since, delaySample.mostMs));
    this.#context.delayMs += delaySample.weight * (sample - this.#context.delayMs);
  }

  /**
   * Marks the disk as slow after a long write, until the election timeout is back to normal. Time in which the event
   * loop was blocked is left out: it raises the timeout too, but the server is fit to lead as soon as it runs again.
   */
  #judgeDisk(since: Time): void {
    const { now, pauses, timeoutMs, tuning } = this.#context;
    const waitedMs = now - Math.max(since, pauses.resumedAt);
    if (timeoutMs <= tuning.electionMs) this.#hasSlowDisk = false;
    else if (waitedMs > slowWriteMs) this.#hasSlowDisk = true;
  }

  /**
   * Called when the committed height has risen. Votes on the proposal that came too early if its height is next, and
   * drops it if that height is committed.
   */
  advanced(head: Head): void {
    const early = this.#early;
    if (!early || early.block.height > head.height + 1) return;
    this.#early = undefined;
    if (early.block.height > head.height) this.accept(early);
  }

  linkDown(peer: NodeId): void {
    if (this.#early?.ballot.server === peer) this.#early = undefined;
  }
}
