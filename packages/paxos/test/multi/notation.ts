// The text in which the scenarios of Multi-Paxos show messages and records. scenarios/multi/01-election.txt explains it.
import { showBallot } from '../../src/ballot.js';
import type { Block, Member, Pledge } from '../../src/multi/model.js';
import { commitNoticeRound, type Message } from '../../src/multi/protocol.js';
import { mostVotersKey, type MultiRecord } from '../../src/multi/records.js';

/** The sender's head is left out while its log is empty. */
export function showMessage(message: Message): string {
  const { height } = message.sender;
  const body = [message.type, ...fieldsOf(message)].join(' ');
  return height === 0 ? body : `${body} | head h${height}`;
}

export function showRecord(key: string, record: MultiRecord): string {
  switch (record.type) {
    case 'log': {
      const vote = record.accepted ? `, accepted ${showBallot(record.accepted)}` : '';
      return `head h${record.head.height}, promised ${showBallot(record.promised)}${vote}`;
    }
    case 'block':
      return `block ${showBlock(record.block)}`;
    case 'identity':
      if (record.end) return `identity, ${record.end.code}`;
      return record.since === undefined ? 'identity, not admitted' : `identity, member since h${record.since}`;
    case 'pledge':
      return `pledge ${showPledge(record)}`;
    case 'note':
      return `${key === mostVotersKey ? 'most voters' : key} ${record.text}`;
    default:
      return key;
  }
}

function fieldsOf(message: Message): string[] {
  switch (message.type) {
    case 'stance':
      if (message.willing) return ['willing'];
      return message.leader ? ['unwilling, follows', showBallot(message.leader)] : ['unwilling'];
    case 'prepare':
    case 'ack':
    case 'takeover':
      return [showBallot(message.ballot)];
    case 'promise': {
      const { ballot, accepted } = message;
      if (!accepted) return [showBallot(ballot)];
      return [showBallot(ballot), 'accepted', showBallot(accepted.ballot), showBlock(accepted.block)];
    }
    case 'accept':
      return [showBallot(message.ballot), showBlock(message.block)];
    case 'accepted':
      return [showBallot(message.ballot), `h${message.height}`];
    case 'nack':
      return ['promised', showBallot(message.promised)];
    case 'heartbeat':
      if (message.round === commitNoticeRound) return [showBallot(message.ballot), 'commit notice'];
      return [showBallot(message.ballot)];
    case 'forward':
      return [Buffer.from(message.batch.data).toString()];
    case 'fetch':
      return [`from h${message.from}`];
    case 'blocks':
      return message.blocks.map(showBlock);
    case 'members':
      return message.config.members.map(showMember);
    case 'pledge':
      return [`${showPledge(message)},`, message.stance];
    default:
      return [];
  }
}

function showBlock({ height, batches, members }: Block): string {
  const commands = batches.map(({ data }) => Buffer.from(data).toString());
  const content = members ? ['members', ...members.map(showMember)] : commands;
  return `h${height} [${content.join(' ')}]`;
}

function showMember({ id, role }: Member): string {
  return role === 'voter' ? id : `${id}:${role}`;
}

function showPledge({ plan, vote }: Pledge): string {
  if (!plan) return 'none';
  const group = `[${plan.group.map(({ id }) => id).join(' ')}]`;
  if (vote === undefined) return group;
  return `${group} vote ${vote ? 'yes' : 'no'}`;
}
