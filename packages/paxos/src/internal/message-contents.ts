import { counted, listed } from '@synod/kernel/internal/narrator';
import { showBallot } from '../ballot.js';
import type { Block, Entry } from '../block.js';
import type { PaxosMessage, PromiseMessage } from '../messages.js';

/** Formats the value of an entry, such as a transfer. */
export type ShowValue<T> = (value: T) => string;

/** Describes the contents of a message in human-readable lines. */
export function contentsOf<T>(message: PaxosMessage<T>, showValue: ShowValue<T>): string[] {
  const head = `ballot ${showBallot(message.ballot)}, height ${message.height}`;
  return [head, ...bodyOf(message, showValue)];
}

function bodyOf<T>(message: PaxosMessage<T>, showValue: ShowValue<T>): string[] {
  switch (message.type) {
    case 'promise':
      return promiseLines(message, showValue);
    case 'accept':
      return blockLines(message.block, showValue);
    case 'nack':
      return [
        `promised ballot ${showBallot(message.promised)} for height ${message.promisedFor}`,
        `committed height ${message.committed}`,
        ...listed(message.blocks, blockHead),
      ];
    case 'commit':
    case 'status':
    case 'snapshot':
      return [`hash ${shortHash(message.hash)}`];
    case 'blocks':
    case 'history':
      return listed(message.blocks, blockHead);
    case 'introduce':
    case 'acquainted':
      return [`disk ${message.identity}`];
    case 'prepare':
    case 'accepted':
    case 'withdraw':
    case 'fetch':
    case 'backfill':
      return [];
  }
}

function promiseLines<T>({ accepted, log, more }: PromiseMessage<T>, showValue: ShowValue<T>): string[] {
  if (accepted) {
    return [`accepted under ballot ${showBallot(accepted.ballot)}:`, ...blockLines(accepted.block, showValue)];
  }
  if (log.length === 0) return ['no accepted block; local log: empty'];
  const rest = more ? ', and more for a later round' : '';
  return [`no accepted block; local log: ${entryCount(log)}${rest}`, ...entryLines(log, showValue)];
}

function blockLines<T>(block: Block<T>, showValue: ShowValue<T>): string[] {
  const lines = [blockHead(block), ...entryLines(block.entries, showValue)];
  const { change } = block;
  if (change) lines.push(`  ${change.server} is replaced by disk ${change.disk} at ${change.address}`);
  return lines;
}

function blockHead({ height, ballot, hash, entries }: Block<unknown>): string {
  return `block ${height} of ballot ${showBallot(ballot)}, hash ${shortHash(hash)}: ${entryCount(entries)}`;
}

function entryLines<T>(entries: readonly Entry<T>[], showValue: ShowValue<T>): string[] {
  const lines = listed(entries, ({ owner, sequence, value }) => `${owner} #${sequence}  ${showValue(value)}`);
  return lines.map((line) => `  ${line}`);
}

/** Formats the length of a list as `1 entry` or `2 entries`. */
export function entryCount({ length }: readonly unknown[]): string {
  return counted(length, 'entry', 'entries');
}

function shortHash(hash: string): string {
  return `${hash.slice(0, 16)}…`;
}
