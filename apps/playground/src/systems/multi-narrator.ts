import { quorumSize, type Input, type NodeId, type Output } from '@synod/kernel';
import { counted, listed } from '@synod/kernel/internal/narrator';
import { sameBallot, showBallot, type Ballot } from '@synod/paxos';
import type { Block, Message, MultiPaxos, MultiProtocol } from '@synod/paxos/multi';

type Type = Message['type'];

/** One delivery, and what the receiver was seen to do in that step. */
interface Handled {
  readonly from: NodeId;
  readonly sent: readonly Message[];
  /** Its committed height before and after the step. */
  readonly heightBefore: number;
  readonly height: number;
  /** The ballot under which it led before and after the step. */
  readonly ledBefore: Ballot | undefined;
  readonly leads: Ballot | undefined;
  readonly promised: Ballot;
  readonly quorum: number;
}

/** Describes the messages of one server of Multi-Paxos, from what it sends and from the state of its machine. */
export class MultiNarrator {
  readonly #self: NodeId;
  readonly #quorum: number;
  readonly #machine: () => MultiPaxos;
  #height: number | undefined;
  #leads: Ballot | undefined;

  constructor(self: NodeId, servers: number, machine: () => MultiPaxos) {
    this.#self = self;
    this.#quorum = quorumSize(servers);
    this.#machine = machine;
  }

  contentsOf(message: Message): string[] {
    return [...bodyOf(message), `the sender has committed ${counted(message.sender.height, 'block')}`];
  }

  follow(input: Input<MultiProtocol>, { send }: Output<MultiProtocol>): string | undefined {
    const { route, context } = this.#machine();
    const { head, promised } = context.log;
    const before = { heightBefore: this.#height ?? head.height, ledBefore: this.#leads };
    this.#height = head.height;
    this.#leads = route?.ballot.server === this.#self ? route.ballot : undefined;
    if (input.kind !== 'deliver') return undefined;
    const sent = send.map(({ message }) => message);
    const after = { height: head.height, leads: this.#leads, promised };
    return `${this.#self} ${reactionTo(input.message, { from: input.from, sent, quorum: this.#quorum, ...before, ...after })}.`;
  }
}

export function commandsOf({ batches }: Pick<Block, 'batches'>): string[] {
  return batches.map(({ data }) => new TextDecoder().decode(data));
}

export function showCommands(block: Pick<Block, 'batches'>): string {
  const commands = commandsOf(block).map((command) => JSON.stringify(command));
  return commands.length > 0 ? commands.join(', ') : 'no commands';
}

function showBlock(block: Block): string {
  return `block ${block.height} of ballot ${showBallot(block.ballot)}: ${showCommands(block)}`;
}

function bodyOf(message: Message): string[] {
  switch (message.type) {
    case 'probe':
      return ['asks whether the receiver would vote for the sender'];
    case 'stance':
      return [
        message.willing ? 'would vote for the receiver' : 'would not vote for the receiver',
        message.leader ? `hears the leader of ballot ${showBallot(message.leader)}` : 'hears no leader',
      ];
    case 'prepare':
      return [`ballot ${showBallot(message.ballot)}, for all heights to come`];
    case 'promise': {
      const { ballot, accepted } = message;
      const vote = accepted && `accepted under ${showBallot(accepted.ballot)}: ${showBlock(accepted.block)}`;
      return [`ballot ${showBallot(ballot)}`, vote ?? 'no accepted block'];
    }
    case 'accept':
      return [`ballot ${showBallot(message.ballot)}`, showBlock(message.block)];
    case 'accepted':
      return [`ballot ${showBallot(message.ballot)}, height ${message.height}`];
    case 'nack':
      return [`knows ballot ${showBallot(message.promised)}`];
    case 'heartbeat':
    case 'ack':
    case 'takeover':
      return [`ballot ${showBallot(message.ballot)}`];
    case 'forward':
      return [`${showCommands({ batches: [message.batch] })}, submitted at ${message.batch.origin}`];
    case 'fetch':
      return [`asks for the blocks from height ${message.from} on`];
    case 'blocks':
      return listed(message.blocks, showBlock);
    default: // about disks, membership, reads and snapshots
      return [];
  }
}

/** What the receiver did with a message, and why: a sentence without its subject and its full stop. */
function reactionTo(message: Message, handled: Handled): string {
  const { from, heightBefore, height } = handled;
  const hasCommitted = height > heightBefore;
  switch (message.type) {
    case 'probe':
      return toProbe(handled);
    case 'stance':
      return toStance(message, handled);
    case 'prepare':
      return toPrepare(message, handled);
    case 'promise':
      return toPromise(message, handled);
    case 'accept':
      return toAccept(message, handled);
    case 'accepted':
      return toAccepted(message, handled);
    case 'heartbeat':
      return toHeartbeat(handled);
    case 'ack':
      if (!handled.leads || !sameBallot(handled.leads, message.ballot))
        return 'ignored it, because it no longer leads under that ballot';
      return `noted that ${from} still follows, because a leader steps down when it hears no majority`;
    case 'nack':
      if (hasCommitted) return `committed block ${height}, because the refusal shows that ${from} has committed it`;
      if (sentOf('probe', handled))
        return `asked who would still vote for it, because ${from} knows the higher ballot ${showBallot(message.promised)}`;
      return `noted ballot ${showBallot(message.promised)}, because any ballot of its own must be at least as high to win`;
    case 'takeover':
      if (sentOf('prepare', handled))
        return `began an election at once, because ${from} has stepped down in its favour`;
      return 'began no election, because it knows a later ballot';
    case 'forward':
      if (handled.leads)
        return 'queued the command for its next block, and will leave it out if the log already holds it';
      if (sentOf('forward', handled)) return `passed the command on, because it hears the leader and ${from} does not`;
      return `ignored the command, because it does not lead; ${from} will send it again`;
    case 'fetch': {
      const count = sentOf('blocks', handled)?.blocks.length ?? 0;
      return `sent ${counted(count, 'committed block')}, because ${from} had asked for what it lacks`;
    }
    case 'blocks':
      if (hasCommitted)
        return `extended its chain to height ${height}, because a committed block needs no further vote`;
      return 'left its chain as it was, because the message held nothing that it could append';
    default:
      return `took note of it, because servers vote only with disks that their peers know`;
  }
}

function toProbe(handled: Handled): string {
  const { from } = handled;
  const stance = sentOf('stance', handled);
  if (stance?.willing) return `said that it would vote for ${from}, because it hears no other leader`;
  if (handled.leads) return `said that it would not vote for ${from}, because it leads itself`;
  if (stance?.leader) return `said that it would not vote for ${from}, because ${stance.leader.server} still leads`;
  return `said that it would not vote for ${from}, because it waits for an election that has already begun`;
}

function toStance({ willing }: Message<'stance'>, handled: Handled): string {
  const { from, quorum } = handled;
  const prepare = sentOf('prepare', handled);
  if (prepare)
    return `began an election with ballot ${showBallot(prepare.ballot)}, because a majority would now vote for it`;
  if (sentOf('fetch', handled)) return `asked for blocks, because the chain of ${from} is longer than its own`;
  if (!willing) return `began no election, because ${from} would not vote for it`;
  return `began no election on this answer: it begins one only while it seeks a leader, and ${quorum} servers would vote for it`;
}

function toPrepare({ ballot }: Message<'prepare'>, handled: Handled): string {
  const promise = sentOf('promise', handled);
  if (!promise) return `refused, because it has already promised ballot ${showBallot(handled.promised)}`;
  const enclosed = promise.accepted ? ', and sent the block that it had accepted, which may already be chosen' : '';
  return `promised ballot ${showBallot(ballot)} for all heights to come, because it had promised no higher one${enclosed}`;
}

function toPromise({ ballot }: Message<'promise'>, handled: Handled): string {
  const { ledBefore, leads, promised, quorum } = handled;
  const isLeading = leads !== undefined && sameBallot(leads, ballot);
  const wasLeading = ledBefore !== undefined && sameBallot(ledBefore, ballot);
  if (wasLeading) return 'did not need the promise, because it had already won the election';
  if (isLeading) {
    const inherited = sentOf('accept', handled);
    const rest = inherited ? `, and proposed block ${inherited.block.height} again, which may already be chosen` : '';
    return `became the leader, because a majority had promised${rest}`;
  }
  if (!sameBallot(promised, ballot))
    return `did not count the promise, because it has moved on to ballot ${showBallot(promised)}`;
  return `does not lead yet, because a running election needs ${quorum} promises, its own included`;
}

function toAccept({ ballot, block }: Message<'accept'>, handled: Handled): string {
  if (sentOf('accepted', handled)) {
    return `stored block ${block.height} as accepted, because it had promised no ballot higher than ${showBallot(ballot)}`;
  }
  if (handled.height >= block.height)
    return `did not vote, because it has already committed a block at height ${block.height}`;
  const nack = sentOf('nack', handled);
  if (nack) return `refused, because it knows the higher ballot ${showBallot(nack.promised)}`;
  return `did not vote yet, because it must commit block ${block.height - 1} before it votes for height ${block.height}`;
}

function toAccepted(accepted: Message<'accepted'>, { heightBefore, height, leads, quorum }: Handled): string {
  if (heightBefore >= accepted.height)
    return `did not need the vote, because it had already committed block ${accepted.height}`;
  if (height >= accepted.height) return `committed block ${accepted.height}, because a majority had now accepted it`;
  if (!leads || !sameBallot(leads, accepted.ballot))
    return 'did not count the vote, because it no longer leads under that ballot';
  return `waited for more votes, because a block is chosen only when ${quorum} different servers have accepted it`;
}

function toHeartbeat(handled: Handled): string {
  const { from, heightBefore, height } = handled;
  if (height > heightBefore)
    return `committed block ${height}, because it had accepted the very block that ${from} has committed`;
  const nack = sentOf('nack', handled);
  if (nack) return `refused to follow ${from}, because it knows the higher ballot ${showBallot(nack.promised)}`;
  if (sentOf('fetch', handled)) return `asked for blocks, because the chain of ${from} is longer than its own`;
  return `follows ${from}, and begins no election for as long as heartbeats arrive`;
}

function sentOf<T extends Type>(type: T, { sent }: Handled): Message<T> | undefined {
  return sent.find((message) => message.type === type) as Message<T> | undefined;
}
