import type { NodeId } from '@synod/kernel';
import type { Transfer } from '@synod/ledger';
import type { Member, PaxosMessage, RoundCoverage, Status } from '@synod/paxos';
import type * as ledger from '@synod/rpc/internal/gen/synod/ledger/v1/types';
import * as wire from '@synod/rpc/internal/gen/synod/paxos/v1/messages';
import { asBuffer } from '@synod/rpc/internal/encoding/as-buffer';
import type { MessageCodec } from '@synod/rpc/internal/encoding/message-codec';
import { parseMessage } from '@synod/rpc/internal/encoding/parse-message';
import { hex, nonEmpty, positive, required, unhex } from '@synod/rpc/internal/encoding/wire-checks';
import {
  hashLength,
  readBallot,
  readBallotOrNone,
  readBlock,
  readTime,
  writeBlock,
  writeOptional,
} from './ledger-types.js';
import { packBlock, packLog, unpackBlock, unpackLog } from './packed-blocks.js';

type Content = NonNullable<wire.Message['content']>;

const identityLength = 8;
const ofProposals = new Set(['prepare', 'promise', 'nack', 'accept', 'accepted', 'commit', 'withdraw']);

/** The ledger's messages between servers, as synod/paxos/v1/messages.proto. */
export const paxosMessageCodec: MessageCodec<PaxosMessage<Transfer>> = {
  encode: (message) => wire.Message.encode({ content: toContent(message) }).finish(),
  decode: (bytes) => fromContent(required(parseMessage(wire.Message, bytes).content, 'message')),
};

function toContent(message: PaxosMessage<Transfer>): Content {
  const { type, ballot, height } = message;
  switch (type) {
    case 'prepare':
    case 'backfill':
      return { $case: type, value: { ballot, height } };
    case 'accepted':
      return { $case: type, value: { ballot, height, asked: message.asked, more: message.more } };
    case 'withdraw':
      return { $case: type, value: { ballot, height, survey: writeCoverage(message.survey) } };
    case 'fetch':
      return { $case: type, value: { ballot, height, entries: message.entries, whole: message.whole } };
    case 'promise': {
      const { accepted, log, more, wants, asked } = message;
      const acceptedBlock = accepted && { ballot: accepted.ballot, block: writeBlock(accepted.block) };
      return {
        $case: type,
        value: {
          ballot,
          height,
          accepted: acceptedBlock,
          log: packLog(log),
          more,
          wants,
          asked,
          time: writeOptional(message.time),
        },
      };
    }
    case 'nack': {
      const { promised, promisedFor, committed, blocks } = message;
      return {
        $case: type,
        value: { ballot, height, promised, promisedFor, committed, blocks: blocks.map(writeBlock) },
      };
    }
    case 'accept':
      return { $case: type, value: { ballot, height, block: packBlock(message.block) } };
    case 'commit': {
      const { hash, next = '' } = message;
      const survey = writeCoverage(message.survey);
      return { $case: type, value: { ballot, height, hash: unhex(hash, hashLength), next, survey } };
    }
    case 'status': {
      const { answer } = message;
      const poll = writeOptional(message.poll);
      const hash = unhex(message.hash, hashLength);
      return {
        $case: type,
        value: { ballot, height, hash, poll, answers: writeOptional(answer?.poll), hasAccepted: answer?.hasAccepted },
      };
    }
    case 'blocks':
    case 'history':
      return { $case: type, value: { ballot, height, blocks: message.blocks.map(writeBlock) } };
    case 'snapshot': {
      const { hash, state } = message;
      const time = writeOptional(message.time);
      const sequences = message.sequences.map(([owner, sequence]) => ({ owner, sequence }));
      const members = message.members.map(([server, member]) => ({ server, ...member }));
      return {
        $case: type,
        value: { ballot, height, hash: unhex(hash, hashLength), time, sequences, members, state: asBuffer(state) },
      };
    }
    case 'introduce': {
      const { established } = message;
      return { $case: type, value: { ballot, height, identity: unhex(message.identity, identityLength), established } };
    }
    case 'acquainted':
      return { $case: type, value: { ballot, height, identity: unhex(message.identity, identityLength) } };
  }
}

function fromContent({ $case: type, value }: Content): PaxosMessage<Transfer> {
  const { ballot, height } = ofProposals.has(type) ? readProposal(value) : readStanding(value);
  switch (type) {
    case 'prepare':
      return { type, ballot, height };
    case 'accepted':
      return { type, ballot, height, asked: value.asked, more: value.more };
    case 'withdraw':
      return { type, ballot, height, survey: readCoverage(value.survey) };
    case 'promise': {
      const { accepted, log, more, wants, asked } = value;
      return {
        type,
        ballot,
        height,
        accepted: accepted && {
          ballot: readBallot(accepted.ballot, 'accepted.ballot'),
          block: readBlock(accepted.block),
        },
        log: unpackLog(log),
        more,
        wants,
        asked,
        ...readTime(value),
      };
    }
    case 'nack': {
      const { promised, promisedFor, committed, blocks } = value;
      return {
        type,
        ballot,
        height,
        promised: readBallotOrNone(promised, 'promised'),
        promisedFor,
        committed,
        blocks: blocks.map(readBlock),
      };
    }
    case 'accept':
      return { type, ballot, height, block: unpackBlock(value.block) };
    case 'commit': {
      const { hash, next } = value;
      return {
        type,
        ballot,
        height,
        hash: hex(hash, hashLength, 'hash'),
        next: next || undefined,
        survey: readCoverage(value.survey),
      };
    }
    case 'status':
      return { type, ballot, height, hash: hex(value.hash, hashLength, 'hash'), ...readPoll(value) };
    case 'fetch':
      return {
        type,
        ballot,
        height: positive(height, 'height'),
        entries: value.entries,
        whole: value.whole,
      };
    case 'blocks':
      return { type, ballot, height, blocks: value.blocks.map(readBlock) };
    case 'snapshot': {
      const { hash, sequences, members, state } = value;
      return {
        type,
        ballot,
        height: positive(height, 'height'),
        hash: hex(hash, hashLength, 'hash'),
        sequences: sequences.map(readSequence),
        members: members.map(readMember),
        state,
        ...readTime(value),
      };
    }
    case 'backfill':
      return { type, ballot, height: positive(height, 'height') };
    case 'history':
      return {
        type,
        ballot,
        height: positive(height, 'height'),
        blocks: value.blocks.map(readBlock),
      };
    case 'introduce': {
      const { established } = value;
      return { type, ballot, height, identity: hex(value.identity, identityLength, 'identity'), established };
    }
    case 'acquainted':
      return { type, ballot, height, identity: hex(value.identity, identityLength, 'identity') };
  }
}

function readPoll({ poll, answers, hasAccepted = false }: wire.Status): Pick<Status, 'poll' | 'answer'> {
  return {
    ...(poll !== undefined && { poll: Number(poll) }),
    ...(answers !== undefined && { answer: { poll: Number(answers), hasAccepted } }),
  };
}

function writeCoverage(survey: RoundCoverage | undefined): wire.Survey | undefined {
  if (!survey) return undefined;
  const { gathered, more, asked } = survey;
  return { gathered: [...gathered], more, asked: asked.map(([server, number]) => ({ server, number })) };
}

function readCoverage(survey: wire.Survey | undefined): RoundCoverage | undefined {
  if (!survey) return undefined;
  const { gathered, more, asked } = survey;
  return { gathered, more, asked: asked.map(({ server, number }) => [server, number] as const) };
}

function readSequence({ owner, sequence }: wire.CommittedSequence): readonly [NodeId, number] {
  return [nonEmpty(owner, 'sequences.owner'), positive(sequence, 'sequences.sequence')];
}

function readMember({ server, height, disk, address, sequence }: wire.Member): readonly [NodeId, Member] {
  const member = {
    height: positive(height, 'members.height'),
    disk: nonEmpty(disk, 'members.disk'),
    address: nonEmpty(address, 'members.address'),
    sequence,
  };
  return [nonEmpty(server, 'members.server'), member];
}

interface Named {
  readonly ballot: ledger.Ballot | undefined;
  readonly height: number;
}

/**
 * Reads the ballot and height of a message that belongs to a proposal. It must have a real ballot, and a height of at
 * least 1.
 */
function readProposal({ ballot, height }: Named) {
  return { ballot: readBallot(ballot, 'ballot'), height: positive(height, 'height') };
}

/**
 * Reads the ballot and height of a message that servers exchange in the background. Both may be zero, because the
 * sender may have seen no ballot and committed no block yet.
 */
function readStanding({ ballot, height }: Named) {
  return { ballot: readBallotOrNone(ballot, 'ballot'), height };
}
