// Notices that a member's log contradicts this server's. Paxos rules that out, so the cause is a bug, or a disk that has
// lost writes which it had acknowledged. To go on would let the two servers apply different commands at one height.
import type { NodeId } from '@synod/kernel';
import { sameBallot, showBallot } from '../ballot.js';
import { assertNoFork } from '../fork.js';
import type { Log } from './log.js';
import type { Block } from './model.js';
import type { Body, Message, Sender } from './protocol.js';

/**
 * Throws `InvariantError` if a message shows a fork. Pass only messages from a disk that is known to be a member's,
 * because a server of another cluster has another log, and must not be able to stop this one.
 */
export function checkForFork(log: Log, from: NodeId, message: Message): void {
  checkHead(log, from, message.sender);
  if (message.type === 'accept') checkProposal(log, from, message);
}

/** Only one block is chosen at a height, and its ballot identifies it. */
function checkHead({ head }: Log, from: NodeId, { height, ballot }: Sender): void {
  if (height !== head.height) return;
  assertNoFork(
    sameBallot(ballot, head.ballot),
    () => `${from} holds another block at height ${height}: ${showBallot(ballot)}, ours ${showBallot(head.ballot)}`,
  );
}

/**
 * A ballot proposes one block for a height. `Log.accept` relies on that: it confirms a repeated proposal without
 * storing it again.
 */
function checkProposal({ accepted }: Log, from: NodeId, { ballot, block }: Body<'accept'>): void {
  if (accepted?.block.height !== block.height || !sameBallot(accepted.ballot, ballot)) return;
  assertNoFork(
    looksAlike(accepted.block, block),
    () => `${from} proposes two blocks for height ${block.height} under ballot ${showBallot(ballot)}`,
  );
}

/** Compares two blocks without reading their commands, so that the cost does not grow with their size. */
function looksAlike(a: Block, b: Block): boolean {
  return sameBallot(a.ballot, b.ballot) && a.time === b.time && a.batches.length === b.batches.length;
}
