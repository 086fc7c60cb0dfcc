import type { NodeId, OperationId, Time } from '@synod/kernel';
import type { Context } from '../context.js';
import { isMajority } from '../model.js';
import type { Body, Message } from '../protocol.js';

/** A stop expects no answer from a leader that has been missing for so many election timeouts. */
const patience = 8;

/** An instance's side of `Roster`: it reports its address to the leader, and asks before it becomes ready or stops. */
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

  /** Whether it has caught up and taken any vacant vote since its start. Always true with a fixed configuration. */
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

  /** The peer may hold the report that this instance was stopping before its restart, and would give it no vote. */
  linkUp(peer: NodeId): void {
    const { identity, options } = this.#context;
    if (options.instance && identity.selfIn(identity.config)) this.#context.send(peer, this.#report);
  }

  /** `leader`: only if this server hears it. */
  tick(leader: NodeId | undefined): void {
    const { self, now, timeoutMs, linked, identity, options, roles } = this.#context;
    if (!options.instance) return;
    const { config } = identity;
    const isConnected = isMajority(config.members, (id) => id === self || linked.has(id));
    if (leader !== undefined) this.#ledAt = now;
    const lacksLeader = !isConnected || now - this.#ledAt > patience * timeoutMs;
    if (this.hasResigned && lacksLeader && !roles.mayYetLoseVote) this.#answer();
    const own = identity.selfIn(config);
    const { address } = options.join!;
    // Any instance may lead next, and must know by then which voters are stopping, and which learners not to wait for.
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
