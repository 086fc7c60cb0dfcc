// The entry point for all messages of Multi-Paxos. It ensures that only the disks in this server's membership count
// towards a quorum. If S1 returns on an empty disk, which has forgotten its promises, only its messages about admission
// get through. `identity.ts` decides which disk belongs to a server's id.
import type { NodeId } from '@synod/kernel';
import { sameBallot } from '../ballot.js';
import type { CatchUp } from './catch-up.js';
import type { Context } from './context.js';
import type { Election } from './election.js';
import type { Follower } from './follower.js';
import { checkForFork } from './forks.js';
import type { Founding } from './instances/founding.js';
import { isSettled } from './model.js';
import type { Presence } from './instances/presence.js';
import { commitNoticeRound, type Message, type Sender } from './protocol.js';
import type { Requests } from './requests.js';

interface Parts {
  readonly election: Election;
  readonly requests: Requests;
  readonly catchUp: CatchUp;
  readonly follower: Follower;
  readonly founding: Founding;
  readonly presence: Presence;
  /** Lets all parts act on a block that was just committed. */
  readonly review: () => void;
}

/**
 * Checks the disk of each message's sender, drops the messages that the sender may not send, and passes the others to
 * their handlers.
 */
export class Inbox {
  readonly #context: Context;
  readonly #parts: Parts;

  constructor(context: Context, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  deliver(from: NodeId, message: Message, unproven: readonly NodeId[] = []): void {
    const { self, identity } = this.#context;
    const { catchUp, election, founding } = this.#parts;
    const { sender } = message;
    if (from === self) return this.#dispatch(from, message, true);
    catchUp.heardFrom(from, sender.disk);
    // Any disk that was ever admitted proves that a cluster exists.
    if (sender.since !== undefined) founding.sawMember();
    const trust = identity.trust(from, sender);
    if (trust === 'former') return this.#informFormerMember(from, message);

    // These messages get a disk admitted, so they are the only ones that a new disk may send.
    if (message.type === 'pledge') return founding.receive(from, message);
    if (message.type === 'introduce') return identity.introduced(from, message);
    if (message.type === 'acquainted') return identity.acquainted(from, message, unproven);
    if (message.type === 'join') return election.leader?.reconfiguration.join(from, message);
    if (trust === 'unadmitted') return;

    if (message.type === 'members') return this.#membersReported(from, message);
    // This server's own disk may not be admitted yet. It must then not vote, because it does not know what an earlier
    // disk has promised.
    if (!identity.takes(message)) return;
    this.#deliverToLog(from, message, trust === 'member');
  }

  /** Sends the current membership to a disk that was removed or replaced, which makes its server stop. */
  #informFormerMember(from: NodeId, message: Message): void {
    const { head } = this.#context.log;
    const { config } = head;
    // Never answer a `members` message with another, or two servers could exchange them for ever.
    if (message.type === 'members') return;
    // No block has changed the founding membership, so there is no removal to report.
    if (config.height === 0) return;
    // Wait until a further block is committed. Before that, the removed disk's vote may be needed to choose its removal
    // again.
    if (!isSettled(head)) return;
    this.#context.send(from, { type: 'members', disk: message.sender.disk, config });
  }

  #membersReported(from: NodeId, message: Message<'members'>): void {
    const { identity } = this.#context;
    const { founding, requests } = this.#parts;
    // The report was meant for another disk under this id.
    if (message.disk !== identity.disk) return;
    founding.membersReported(message.config);
    identity.membersReported(from, message.config);
    // A removed server gets no more blocks, so its pending membership changes must be answered from the reported
    // membership.
    if (identity.end) requests.settleChanges(message.config, true);
  }

  /**
   * Handles a message of the log protocol. Its header (`sender`) is read first, because that may commit the block on
   * which the body builds.
   */
  #deliverToLog(from: NodeId, message: Message, isMember: boolean): void {
    const { identity, log } = this.#context;
    const { catchUp, review } = this.#parts;
    const { head } = log;
    if (identity.isKnownDisk(from, message.sender)) checkForFork(log, from, message);
    this.#hear(from, message.sender);
    if (log.head !== head) {
      review();
      if (identity.end) return;
      // If the block changed the membership, the sender must be judged again.
      if (log.head.config !== head.config) return this.deliver(from, message);
    }
    this.#dispatch(from, message, isMember);
    catchUp.from(from);
  }

  /** Notes how far a peer is. If it has committed the block that this server accepted, that block is chosen. */
  #hear(from: NodeId, { disk, since, height, ballot }: Sender): void {
    const { peers, now, log } = this.#context;
    const known = peers.get(from);
    peers.set(from, {
      heardAt: now,
      height,
      offered: known?.offered ?? 0,
      fetchesUntil: known?.fetchesUntil,
      founderDisk: since === 0 ? disk : undefined,
    });
    const block = log.accepted?.block;
    if (block?.height === height && sameBallot(block.ballot, ballot)) log.commit(block);
  }

  /**
   * Passes a message to its handler. A sender that this server's log does not list yet may lead and send blocks, but
   * only a member counts towards a quorum.
   */
  #dispatch(from: NodeId, message: Message, isMember: boolean): void {
    const { election, requests, catchUp, follower, presence } = this.#parts;
    switch (message.type) {
      case 'accept':
        return follower.accept(message);
      case 'accepted':
        if (isMember) election.leader?.accepted(from, message);
        return;
      case 'heartbeat':
        if (!election.follow(message.ballot)) return;
        if (message.round !== commitNoticeRound) follower.acknowledge(from, message);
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
        if (isMember) election.leader?.receivedDataFrom(from);
        return requests.receive(from, message);
      case 'sync':
      case 'synced':
      case 'change':
      case 'declined':
        return requests.receive(from, message);
      case 'fetch':
      case 'blocks':
      case 'offer':
      case 'pull':
      case 'chunk':
        return catchUp.receive(from, message);
      case 'presence':
        return this.#context.roles.report(from, message.sender.since, message);
      case 'cleared':
        return presence.cleared(message);
      case 'echo':
        // A tick has sent this echo. `at` is the time at which that tick was due, plus 1 because 0 is `stopEchoAt`.
        if (from === this.#context.self) follower.measure(message.at - 1);
        return;
      default: // `deliver` has handled the messages about admission
    }
  }
}
