// Appends chosen blocks to this server's chain. A block is known to be chosen if a Commit names its hash, or if a peer
// sends it as committed. Having accepted a block is not enough, because a higher ballot may have chosen another one.
//
// Everything that follows from a block is stored in the same atomic write: its entries leave the local log, the
// acceptor forgets its vote, the application applies it, and a replacement of a server takes effect. So a crash cannot
// leave a block half applied, or the vote forgotten while its height is still open.
import { SynodError, type NodeId, type Time } from '@synod/kernel';
import type { Acceptor } from '../acceptor/acceptor.js';
import { compareBallots, showBallot } from '../ballot.js';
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
import { assertNoFork } from '../fork.js';

/** The parts of a server that change when its chain grows. */
interface LearnerContext<T> extends DurableState<T> {
  readonly options: ConsensusOptions<T>;
  readonly catchUp: CatchUp<T>;
  readonly linked: ReadonlySet<NodeId>;
  readonly status: () => Status;
}

/** The learner of Paxos. It extends the chain by chosen blocks, or skips ahead to a peer's snapshot. */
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
   * Adopts a peer's snapshot in one atomic write, as if all blocks up to its height had been appended. The acceptor
   * forgets its vote but keeps its promise, and the entries that the snapshot includes leave the local log.
   *
   * The accepted block may be the chosen one, and few other disks may hold it. So it is stored under a separate key
   * until the block of its height has been filled in.
   */
  skip(snapshot: Snapshot, effects: PaxosEffects<T>, now: Time): void {
    if (snapshot.height <= this.#chain.height) return;
    this.#registration.skip(snapshot.members);
    const changed = this.#membership.adopt(snapshot.members, effects);
    this.reportMembers(changed);
    // A replaced disk must not adopt the snapshot. The skipped blocks may hold entries that its successor made under
    // the same name and sequence numbers, and this server would mistake them for its own.
    const { replaced } = this.#registration;
    if (replaced) {
      // The error is not definite, because a skipped block may hold the entry of a waiting caller.
      const error = new SynodError('replaced', replaced.message, { definite: false });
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

  /**
   * Appends committed blocks from a peer, in order. It skips those that the chain already holds, and stops at a gap, or
   * after a block that replaces this disk.
   */
  adopt(blocks: readonly Block<T>[], effects: PaxosEffects<T>, now: Time): void {
    const before = this.#chain.height;
    for (const block of blocks) {
      this.#checkForFork(block);
      if (block.height <= this.#chain.height) continue;
      if (block.height > this.#chain.height + 1 || this.#registration.replaced) break;
      assertNoFork(this.#chain.fits(block), () => `committed block ${block.height} does not continue our chain`);
      this.#append(block, effects, now);
    }
    if (this.#chain.height > before) this.ended({ kind: 'other' }, effects, now);
  }

  /**
   * Handles a Commit, which carries only the chosen block's hash. A server that does not hold that block fetches it.
   */
  learn(from: NodeId, message: Commit, effects: PaxosEffects<T>, now: Time): void {
    const { ballot, height, hash } = message;
    this.#checkForFork(message);
    if (height <= this.#chain.height) return;
    this.#checkVote(message);
    const isOwn = from === this.#options.self;
    const own = isOwn ? this.#proposer.receiveOwnCommit(message) : undefined;
    const accepted = this.#acceptor.accepted?.block;
    const block = own?.block ?? (accepted?.height === height && accepted.hash === hash ? accepted : undefined);
    if (block?.change && this.#registration.isReplacedBy(block.change)) {
      // The block replaces this server's disk, so appending it would stop the server, which may still be needed to pass
      // the block on. The server therefore waits until it gets the block from a peer that has committed it.
      if (own) this.#proposer.abandonChosen(now);
    } else if (block) {
      const coverage = isOwn ? undefined : this.#proposer.shared.recordPeerCoverage(message.survey, now);
      this.#append(block, effects, now, message);
      this.ended(own?.end ?? (coverage ? { kind: 'fresh', ...coverage } : { kind: 'other' }), effects, now);
      this.#proposer.takeTurn(message, effects, now);
    } else if (!isOwn) this.#catchUp.fetch(from, height, ballot, effects, now);
  }

  /**
   * Reports the end of a round to the application, which requests another round if it needs one. If a replacement of a
   * server is still pending, this method requests the next round for it.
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

  /** Only one block is chosen at a height. Only the last block is compared, because its hash is in memory. */
  #checkForFork({ height, hash }: Pick<Block<T>, 'height' | 'hash'>): void {
    const chain = this.#chain;
    if (height !== chain.height) return;
    assertNoFork(
      hash === chain.hash,
      () => `a peer holds another block at height ${height}: ${hash}, ours ${chain.hash}`,
    );
  }

  /** Once a block is chosen under a ballot, every higher ballot proposes that block too (P2b in *Paxos Made Simple*). */
  #checkVote({ ballot, height, hash }: Commit): void {
    const { accepted } = this.#acceptor;
    if (accepted?.block.height !== height || compareBallots(accepted.ballot, ballot) < 0) return;
    assertNoFork(
      accepted.block.hash === hash,
      () =>
        `the vote under ballot ${showBallot(accepted.ballot)} is for another block than the one chosen at height ${height}`,
    );
  }

  /** Appends a chosen block, applies it, and removes its entries from the local log, all in one atomic write. */
  #append(block: Block<T>, effects: PaxosEffects<T>, now: Time, message?: Commit): void {
    this.#chain.append(block, effects);
    if (this.#registration.waits) this.#log.passOver(block.entries);
    else this.#log.remove(block.entries, effects);
    this.#acceptor.forget(effects);
    this.#proposer.advanced(now, message);
    this.#options.application.apply(block, effects, now);
    if (!block.change) return;
    // The block replaces a server's disk from the next height on. The two disks never vote at the same height: the new
    // one does not vote before it appends this block, and the former one stops voting when it appends it.
    const last = this.#chain.committedSequence(block.change.server);
    const member = this.#membership.apply(block, block.change, last, effects);
    this.#registration.changed(effects);
    this.reportMembers([[block.change.server, member]]);
    // Announce the new height at once. The former disk and the new one then fetch this block, and learn of the
    // replacement.
    if (!this.#registration.replaced) effects.toAll(this.#linked, this.#status());
  }

  /** Reports this server's disk to the option `onDisk`, and each of these replaced servers to `onMember`. */
  reportMembers(members: Snapshot['members']): void {
    this.#options.onDisk?.(this.#registration.own);
    for (const [server, member] of members) this.#options.onMember?.(server, member);
  }
}
