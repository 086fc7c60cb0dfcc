import type { NodeId, OperationId, Time } from '@synod/kernel';
import type { Context } from '../context.js';
import { isMajority } from '../model.js';
import type { Body, Message } from '../protocol.js';

/**
 * After this many election timeouts without hearing a leader, a stopping instance goes ahead without a leader's
 * permission, unless a future leader could still move its vote to another member.
 */
const leaderWaitTimeouts = 8;

/**
 * Reports this instance's address to the leader, and asks for permission before it becomes ready or stops. An
 * *instance* is a server with the option `instance`, whose role the leader assigns. `Roster` is the leader's side.
 */
export class Presence {
  hasResigned = false;
  readonly #context: Context;
  /** The leader's height when it let this instance become ready. */
  #clearedAt: number | undefined;
  #ledAt: Time = -Infinity;
  readonly #resigning: OperationId[] = [];

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Whether this instance has caught up since its start, and has become a voter if one was lacking. False while the
   * option `mayServe` returns false. Always true on a server without the option `instance`.
   */
  get isReady(): boolean {
    const { options, log } = this.#context;
    if (!options.instance) return true;
    if (options.mayServe?.() === false) return false;
    return (options.applied?.() ?? log.head.height) >= (this.#clearedAt ?? Infinity);
  }

  resign(id: OperationId, isRevoked: boolean): void {
    this.hasResigned = !isRevoked;
    this.#resigning.push(id);
    if (!this.hasResigned) this.#answer();
  }

  cleared({ since, session, phase, sender }: Message<'cleared'>): void {
    const { identity } = this.#context;
    if (since !== identity.since || session !== identity.session) return;
    if (phase === 'starting') this.#clearedAt ??= sender.height;
    else this.#answer();
  }

  /**
   * Sends a newly connected peer this instance's current phase. The peer may still hold a `stopping` report from before
   * a restart, and as leader would then not make this instance a voter.
   */
  linkUp(peer: NodeId): void {
    const { identity, options } = this.#context;
    if (options.instance && identity.selfIn(identity.config)) this.#context.send(peer, this.#report);
  }

  /**
   * Sends this instance's report when one is due, and lets a stop go ahead if no leader can answer it and none is
   * expected to move its vote. `leader` is undefined unless this server leads or hears the leader directly.
   */
  tick(leader: NodeId | undefined): void {
    const { self, now, timeoutMs, linked, identity, options, roles } = this.#context;
    if (!options.instance) return;
    const { config } = identity;
    const isConnected = isMajority(config.members, (id) => id === self || linked.has(id));
    if (leader !== undefined) this.#ledAt = now;
    const lacksLeader = !isConnected || now - this.#ledAt > leaderWaitTimeouts * timeoutMs;
    if (this.hasResigned && lacksLeader && !roles.mayYetLoseVote) this.#answer();
    const own = identity.selfIn(config);
    const { address } = options.join!;
    // A stopping instance tells all servers, because any of them may lead next. That leader must know which voters are
    // stopping, and which learners cannot take over a vote.
    if (this.hasResigned && own) this.#context.send([self, ...linked], this.#report);
    else if (leader !== undefined && (this.#phase !== 'serving' || own?.address !== address))
      this.#context.send(leader, this.#report);
  }

  get #report(): Body<'presence'> {
    const { identity, options } = this.#context;
    return { type: 'presence', session: identity.session, address: options.join!.address, phase: this.#phase };
  }

  get #phase(): Body<'presence'>['phase'] {
    if (this.hasResigned) return 'stopping';
    return this.#clearedAt === undefined ? 'starting' : 'serving';
  }

  #answer(): void {
    for (const id of this.#resigning.splice(0)) this.#context.done(id);
  }
}
