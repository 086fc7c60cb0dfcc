import { invariant, SynodError, type NodeId, type Time } from '@synod/kernel';
import type { Acceptor } from '../acceptor/acceptor.js';
import type { DiskRegistration } from '../membership/disk-registration.js';
import type { Block } from '../block.js';
import type { CatchUp } from './catch-up.js';
import type { Chain } from '../log/chain.js';
import type { LocalLog } from '../log/local-log.js';
import type { Membership } from '../membership/membership.js';
import type { Commit, Snapshot, Status } from '../messages.js';
import type { ConsensusOptions, PaxosEffects, RoundEnd } from '../options.js';
import type { Proposer } from '../proposer/proposer.js';
import { paxosKeys } from '../encoding/records.js';
import type { DurableState } from '../encoding/recovery.js';

/** The parts of a server that change when its chain grows. */
interface LearnerContext<T> extends DurableState<T> {
  readonly options: ConsensusOptions<T>;
  readonly catchUp: CatchUp<T>;
  readonly linked: ReadonlySet<NodeId>;
  readonly status: () => Status;
}

/** The learner: makes the chain grow, by a block or by a snapshot of many, each with all that follows from it in one durable write. */
export class Learner<T> {
  readonly #options: ConsensusOptions<T>;
  readonly #chain: Chain<T>;
  readonly #log: LocalLog<T>;
  readonly #acceptor: Acceptor<T>;
  readonly #proposer: Proposer<T>;
  readonly #membership: Membership<T>;
  readonly #registration: DiskRegistration<T>;
  readonly #catchUp: CatchUp<T>;
  readonly #linked: ReadonlySet<NodeId>;
  readonly #status: () => Status;

  constructor(context: LearnerContext<T>) {
    this.#options = context.options;
    this.#chain = context.chain;
    this.#log = context.log;
    this.#acceptor = context.acceptor;
    this.#proposer = context.proposer;
    this.#membership = context.membership;
    this.#registration = context.registration;
    this.#catchUp = context.catchUp;
    this.#linked = context.linked;
    this.#status = context.status;
  }

  /**
   * Goes on from a snapshot, in one atomic durable write, as if all the blocks below had been appended: what was
   * accepted is history, the promise stays, and exactly what the chain holds leaves the local log. The accepted block
   * may be the chosen one, and on few disks: it is kept aside until its height is filled in.
   */
  skip(snapshot: Snapshot, effects: PaxosEffects<T>, now: Time): void {
    if (snapshot.height <= this.#chain.height) return;
    this.#registration.skip(snapshot.members);
    const changed = this.#membership.adopt(snapshot.members, effects);
    this.reportMembers(changed);
    // If this disk was replaced, the chain holds its successor's entries, which it cannot distinguish from its own.
    const { replaced } = this.#registration;
    if (replaced) {
      const error = new SynodError('replaced', replaced.message, { definite: false }); // a block that was skipped may hold it
      return this.ended({ kind: 'replaced', error }, effects, now);
    }
    const { accepted } = this.#acceptor;
    if (accepted) effects.put(paxosKeys.overtaken(accepted.block.height), { kind: 'accepted', ...accepted });
    this.#chain.skipTo(snapshot, effects);
    const own = this.#log.removeUpTo(this.#chain.committedSequence(this.#options.self), effects);
    this.#acceptor.forget(effects);
    this.#proposer.advanced(now);
    this.#options.application.adopt(snapshot.state, own, snapshot.height, effects, now);
    this.ended({ kind: 'other' }, effects, now);
  }

  /** Appends the blocks that come next, in order; what is known already is passed over. */
  adopt(blocks: readonly Block<T>[], effects: PaxosEffects<T>, now: Time): void {
    const before = this.#chain.height;
    for (const block of blocks) {
      if (block.height <= this.#chain.height) continue;
      if (block.height > this.#chain.height + 1 || this.#registration.replaced) break;
      invariant(this.#chain.fits(block), `committed block ${block.height} does not continue our chain`);
      this.#append(block, effects, now);
    }
    if (this.#chain.height > before) this.ended({ kind: 'other' }, effects, now);
  }

  /**
   * Handles a Commit, which carries only the chosen block's hash. A server that does not hold that block fetches it.
   */
  learn(from: NodeId, message: Commit, effects: PaxosEffects<T>, now: Time): void {
    const { ballot, height, hash } = message;
    if (height <= this.#chain.height) return;
    const isOwn = from === this.#options.self;
    const own = isOwn ? this.#proposer.receiveOwnCommit(message) : undefined;
    const accepted = this.#acceptor.accepted?.block;
    const block = own?.block ?? (accepted?.height === height && accepted.hash === hash ? accepted : undefined);
    if (block?.change && this.#registration.isReplacedBy(block.change)) {
      // This block would stop this server before it could pass the block on. So it waits to get it from a surviving
      // peer.
      if (own) this.#proposer.abandonChosen(now);
    } else if (block) {
      const coverage = isOwn ? undefined : this.#proposer.shared.recordPeerCoverage(message.survey, now);
      this.#append(block, effects, now, message);
      this.ended(own?.end ?? (coverage ? { kind: 'fresh', ...coverage } : { kind: 'other' }), effects, now);
      this.#proposer.takeTurn(message, effects, now);
    } else if (!isOwn) this.#catchUp.fetch(from, height, ballot, effects, now);
  }

  /**
   * Reports the end of a round. The application requests another if it needs one; for a pending change that is done
   * here.
   */
  ended(end: RoundEnd, effects: PaxosEffects<T>, now: Time): void {
    const { replaced } = this.#registration;
    if (replaced) {
      effects.to(this.#options.self, this.#status());
      const own: RoundEnd = end.kind === 'replaced' ? end : { kind: 'replaced', error: replaced };
      return this.#options.application.ended(own, effects, now);
    }
    if (end.kind === 'no-quorum') this.#membership.giveUp();
    this.#options.application.ended(end, effects, now);
    if (this.#membership.wanted) this.#proposer.requestRound(undefined, effects, now);
  }

  /** One atomic durable write: the block, what it changes, and exactly its entries out of the local log. */
  #append(block: Block<T>, effects: PaxosEffects<T>, now: Time, message?: Commit): void {
    this.#chain.append(block, effects);
    if (this.#registration.waits) this.#log.passOver(block.entries);
    else this.#log.remove(block.entries, effects);
    this.#acceptor.forget(effects);
    this.#proposer.advanced(now, message);
    this.#options.application.apply(block, effects, now);
    if (!block.change) return;
    // The server is replaced from the next height on. A replacement votes for no height up to this one, and the former
    // disk for none above: a waiting disk has not voted, and a replaced one stops in this very step.
    const last = this.#chain.committedSequence(block.change.server);
    const member = this.#membership.apply(block, block.change, last, effects);
    this.#registration.changed(effects);
    this.reportMembers([[block.change.server, member]]);
    // The status makes the former disk learn of its replacement and stop, and gets the new one the status of its peers.
    if (!this.#registration.replaced) effects.toAll(this.#linked, this.#status());
  }

  /** Reports this server's disk and the replaced members, so that the links can follow them. */
  reportMembers(members: Snapshot['members']): void {
    this.#options.onDisk?.(this.#registration.own);
    for (const [server, member] of members) this.#options.onMember?.(server, member);
  }
}
