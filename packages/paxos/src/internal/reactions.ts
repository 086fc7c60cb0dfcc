import type { NodeId } from '@synod/kernel';
import { counted } from '@synod/kernel/internal/narrator';
import { sameBallot, showBallot } from '../ballot.js';
import type { Accept, Accepted, Commit, Nack, PaxosMessage, Prepare, PromiseMessage } from '../messages.js';
import { entryCount } from './message-contents.js';

type Message = PaxosMessage<unknown>;

/** One delivery, and what the receiver was seen to do in that step. */
export interface Handled {
  readonly from: NodeId;
  /** All messages that the receiver sent in this step. */
  readonly sent: readonly Message[];
  /** The messages that the receiver sent back to `from`. */
  readonly answers: readonly Message[];
  /** Whether the receiver's chain grew. */
  readonly hasGrown: boolean;
  /** The receiver's committed height after the step; undefined if no write or status message has revealed it yet. */
  readonly height: number | undefined;
  /**
   * How a Promise, Accepted or Nack relates to the receiver's latest attempt as a proposer. Undefined for other
   * messages, and until the narrator has seen the receiver begin a phase.
   */
  readonly standing: ReplyRelevance | undefined;
  /** How many servers have answered the latest phase of the receiver's attempt, after this delivery. */
  readonly heard: number;
  /**
   * Whether `heard` includes the receiver's reply to itself. That reply waits for the disk, so it may come after those
   * of the peers.
   */
  readonly hasOwnReply: boolean;
  readonly quorum: number;
}

export type ReplyRelevance = 'counts' | 'repeated' | 'late';

/** What the receiver did with a message, and why: a sentence without its subject and its full stop. */
export function reactionTo(message: Message, handled: Handled): string {
  const { from, hasGrown, height } = handled;
  switch (message.type) {
    case 'prepare':
    case 'accept':
      return toRequest(message, handled);
    case 'promise':
      return toPromise(message, handled);
    case 'accepted':
      return toAccepted(message, handled);
    case 'nack':
      return toNack(message, handled);
    case 'commit':
      return toCommit(message, handled);
    case 'withdraw':
      return `has no reason to wait for ballot ${showBallot(message.ballot)}, because ${from} ended it without a block`;
    case 'status':
      if (answerOf('fetch', handled)) return `asked for blocks, because the chain of ${from} is longer than its own`;
      if (answerOf('status', handled)) return `sent its own height, because ${from} is behind or has asked for it`;
      return 'sent nothing back, because a status only serves to find gaps between the chains';
    case 'fetch':
    case 'backfill':
      return toFetch(handled);
    case 'blocks':
    case 'snapshot':
      if (hasGrown) return `extended its chain to height ${height}, because a committed block needs no further vote`;
      return 'left its chain as it was, because the message held nothing that it could append';
    case 'history':
      return 'keeps such an old block only if it lacks it and the block above names its hash';
    case 'introduce':
      if (answerOf('acquainted', handled))
        return `answered with the disk that it knows for ${from}, so that a lost disk cannot vote unnoticed`;
      return 'sent no answer about this disk';
    case 'acquainted':
      return `was told which disk ${from} knows for it, because it may vote only on a disk that its peers know`;
  }
}

function toRequest(request: Prepare | Accept<unknown>, handled: Handled): string {
  const { height } = request;
  const ballot = showBallot(request.ballot);
  const answer = handled.answers.find((one) => isVote(one) && isOfRound(one, request));
  switch (answer?.type) {
    case 'promise':
      return `promised ballot ${ballot}, because it had promised no higher one, and ${enclosureOf(answer)}`;
    case 'accepted':
      return `stored block ${height} as accepted, because it had promised no ballot higher than ${ballot}`;
    case 'nack':
      if (answer.committed >= height) return `refused, because it has already committed a block at height ${height}`;
      return `refused, because it has already promised ballot ${showBallot(answer.promised)}`;
    default:
      break;
  }
  const isAhead = handled.height !== undefined && height > handled.height + 1;
  if (isAhead || answerOf('fetch', handled))
    return `did not vote yet, because it must commit block ${height - 1} before it votes for height ${height}`;
  return 'did not vote yet, because it lacks an earlier block or its disk is not admitted';
}

function enclosureOf({ accepted, log }: PromiseMessage<unknown>): string {
  if (accepted)
    return `sent the block that it had accepted under ${showBallot(accepted.ballot)}, which may already be chosen`;
  return log.length === 0 ? 'sent its empty local log' : `sent ${entryCount(log)} of its local log`;
}

function toPromise(promise: PromiseMessage<unknown>, handled: Handled): string {
  const next = handled.sent.find(({ type }) => type === 'accept' || type === 'withdraw');
  if (!next || !isOfRound(next, promise)) {
    const rule = whyPromisesFallShort(handled);
    return toUndecisive('promise', `${counted(handled.heard, 'promise')} so far, and waited, because ${rule}`, handled);
  }
  if (next.type !== 'accept') return 'ended the round without a block, because the promises held nothing to propose';
  const { block } = next;
  if (sameBallot(block.ballot, promise.ballot))
    return `proposed a new block of ${entryCount(block.entries)} from the logs, because a majority had promised and none had accepted a block`;
  return `proposed the block of ballot ${showBallot(block.ballot)} unchanged, because a promise reported it as accepted and it may already be chosen`;
}

function whyPromisesFallShort({ heard, hasOwnReply, quorum }: Handled): string {
  if (heard < quorum) {
    return hasOwnReply ? `it needs ${quorum}` : `it needs ${quorum}, and its own promise was still missing`;
  }
  if (hasOwnReply) return 'other reachable servers may still add their logs';
  return 'its own promise, which brings its log, was still missing';
}

function toAccepted(accepted: Accepted, handled: Handled): string {
  const isChosen = handled.sent.some((one) => one.type === 'commit' && isOfRound(one, accepted));
  if (isChosen) return `told all servers to commit block ${accepted.height}, because a majority had now accepted it`;
  const own = handled.hasOwnReply ? '' : ', and its own vote was still missing';
  const rule = `a block is chosen only when ${handled.quorum} servers have accepted it${own}`;
  return toUndecisive('vote', `${counted(handled.heard, 'vote')} so far, and waited, because ${rule}`, handled);
}

/** Describes the handling of a promise or vote that did not complete its phase. */
function toUndecisive(reply: string, progress: string, { from, standing }: Handled): string {
  switch (standing) {
    case 'counts':
      return `counted it, ${progress}`;
    case 'repeated':
      return `did not count the ${reply} again, because each server counts once and ${from} had already answered`;
    case 'late':
      return `did not count the ${reply}, because that phase was already over`;
    case undefined:
      return `began no new phase on this ${reply}; its round started before the trace did`;
  }
}

function toNack(nack: Nack<unknown>, { from, hasGrown, height, standing }: Handled): string {
  const ballot = showBallot(nack.ballot);
  if (hasGrown) return `extended its chain to height ${height} with the enclosed blocks, because ${from} was ahead`;
  if (standing === undefined) return `appended no block; ballot ${ballot} started before the trace did`;
  if (standing === 'late') return `had no attempt to give up, because that of ballot ${ballot} was already over`;
  if (nack.committed >= nack.height) return `gave up ballot ${ballot}, because height ${nack.height} is decided`;
  return `gave up ballot ${ballot}, because ${from} has promised ballot ${showBallot(nack.promised)}`;
}

function toCommit({ height }: Commit, handled: Handled): string {
  if (handled.hasGrown)
    return `appended block ${height} to its chain, because it had accepted the block with this very hash`;
  if (answerOf('fetch', handled))
    return `asked ${handled.from} for blocks, because a commit carries only a hash and it does not hold that block`;
  if (handled.height === undefined) return `appended nothing, because it has block ${height} already or must fetch it`;
  if (handled.height >= height) return `appended nothing, because it had already committed block ${height}`;
  return `appended nothing yet, because it must first get block ${height} from a peer`;
}

function toFetch(handled: Handled): string {
  const { from } = handled;
  if (answerOf('snapshot', handled)) return `sent a snapshot in place of blocks, because ${from} is far behind`;
  const page = answerOf('blocks', handled) ?? answerOf('history', handled);
  if (!page) return 'did not answer, because its disk is not admitted';
  if (page.blocks.length === 0) return 'sent no block, because it does not hold the one that was asked for';
  return `sent ${counted(page.blocks.length, 'committed block')}, because ${from} had asked for what it lacks`;
}

function answerOf<Type extends Message['type']>(
  type: Type,
  { answers }: Handled,
): Extract<Message, { type: Type }> | undefined {
  return answers.find((answer): answer is Extract<Message, { type: Type }> => answer.type === type);
}

/** Whether a message answers a Prepare or an Accept. */
export function isVote({ type }: Message): boolean {
  return type === 'promise' || type === 'accepted' || type === 'nack';
}

export function isOfRound(a: Pick<Message, 'ballot' | 'height'>, b: Pick<Message, 'ballot' | 'height'>): boolean {
  return a.height === b.height && sameBallot(a.ballot, b.ballot);
}
