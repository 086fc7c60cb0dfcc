import { entriesOf, liveKeys, showBallot } from '@synod/paxos';
import { ledgerRecordCodec, type LedgerRecord } from '../encoding/records.js';
import { showTransfer } from '../transfer.js';

/** Describes the Paxos state, local log, queues and accounts on a server's disk, as lines of readable text. */
export function describeDisk(disk: ReadonlyMap<string, Uint8Array>): string[] {
  const lines: string[] = [];
  const records = [...disk].filter(([key]) => key >= liveKeys.from && key < liveKeys.to);
  for (const [key, bytes] of records.sort(([a], [b]) => (a < b ? -1 : 1))) {
    const line = describeRecord(ledgerRecordCodec.decode(key, bytes));
    if (line !== undefined) lines.push(line);
  }
  return lines;
}

function describeRecord(record: LedgerRecord): string | undefined {
  switch (record.kind) {
    case 'head':
      return `height ${record.height}, ${record.hash.slice(0, 8)}`;
    case 'missing':
      return `blocks ${record.from} to ${record.to} missing`;
    case 'promised':
      return `promised ${showBallot(record.ballot)} for height ${record.height}`;
    case 'accepted':
      return `accepted height ${record.block.height} under ${showBallot(record.ballot)}`;
    case 'entry':
      return entriesOf(record)
        .map(({ sequence, value }) => `log ${sequence}: ${value.id} ${showTransfer(value)}`)
        .join('; ');
    case 'pending':
      return `waits ${record.number}: ${record.transfer.id} ${showTransfer(record.transfer)}`;
    case 'account':
      return `${record.account} ${record.balance}`;
    case 'opened':
      return `opened ${record.accounts.map(({ id, home }) => `${id} at ${home}`).join(', ')}`;
    case 'balances':
      return `then ${record.balances.map(({ account, balance }) => `${account} ${balance}`).join(', ')}`;
    default:
      return undefined;
  }
}
