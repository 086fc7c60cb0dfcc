// What the messages of Multi-Paxos carry, for simulated links with a limited bandwidth.
import type { Batch, Block, Message } from '@synod/paxos/multi';
import type { Payload } from '@synod/simulator/internal/slow-links';

/** A batch keeps its name within a block, so a block that is proposed and then also fetched counts as sent twice. */
export function payloadsOf(message: Message): Payload[] {
  switch (message.type) {
    case 'forward':
      return [payloadOf(message.batch)];
    case 'accept':
      return payloadsIn(message.block);
    case 'promise':
      return message.accepted ? payloadsIn(message.accepted.block) : [];
    case 'blocks':
      return message.blocks.flatMap(payloadsIn);
    case 'chunk':
      return [{ name: `chunk ${message.index} of snapshot ${message.id}`, bytes: message.data.length }];
    default:
      return [];
  }
}

export function electionRoundOf(message: Message): number | undefined {
  return message.type === 'prepare' ? message.ballot.round : undefined;
}

function payloadsIn({ batches }: Block): Payload[] {
  return batches.map(payloadOf);
}

function payloadOf({ origin, session, sequence, data }: Batch): Payload {
  return { name: `batch ${session}.${sequence} of ${origin}`, bytes: data.length };
}
