// What the bank's messages carry, for simulated links with a limited bandwidth.
import { ByteWriter } from '@synod/kernel';
import { showBallot } from '@synod/paxos';
import type { Payload } from '@synod/simulator/internal/slow-links';
import type { LedgerBlock, LedgerProtocol } from '../protocol.js';
import { transferCodec, type LoggedTransfer } from '../transfer.js';

/** A list of entries is sent many times, and is measured only once. */
const sizes = new WeakMap<readonly LoggedTransfer[], number>();

/** Each ballot needs the logs and the block again, and so is a request of its own. */
export function payloadsOf(message: LedgerProtocol['message']): Payload[] {
  const request = `${message.type} ${showBallot(message.ballot)}`;
  switch (message.type) {
    case 'promise': {
      const { accepted, log } = message;
      if (accepted) return [payloadOf(accepted.block, request)];
      return [{ name: `its log from entry ${log[0]?.sequence}`, bytes: sizeOf(log), request }];
    }
    case 'accept':
      return [payloadOf(message.block, request)];
    case 'nack':
    case 'blocks':
    case 'history':
      return message.blocks.map((block) => payloadOf(block, request));
    case 'snapshot':
      return [{ name: `the snapshot of height ${message.height}`, bytes: message.state.length }];
    default:
      return [];
  }
}

function payloadOf({ height, hash, entries }: LedgerBlock, request: string): Payload {
  return { name: `block ${height} (${hash.slice(0, 8)})`, bytes: sizeOf(entries), request };
}

function sizeOf(entries: readonly LoggedTransfer[]): number {
  const known = sizes.get(entries);
  if (known !== undefined) return known;
  const writer = new ByteWriter();
  for (const { owner, sequence, value } of entries) transferCodec.write(writer.text(owner).number(sequence), value);
  sizes.set(entries, writer.length);
  return writer.length;
}
