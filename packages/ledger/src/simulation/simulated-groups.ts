// The groups of transfers in a simulated run: how they are drawn, and what is checked beyond single transfers.
import { invariant, type NodeId, type Output } from '@synod/kernel';
import { entriesOf } from '@synod/paxos';
import { drawIndex, seededRandom, type Timed } from '@synod/simulator';
import type { LedgerProtocol, TransferCommand } from '../protocol.js';
import type { Account } from '../state/accounts.js';
import { transferKey, type LoggedTransfer, type Transfer } from '../transfer.js';
import type { LedgerOperation } from './operation.js';

/** One group is drawn for so many single transfers. */
const transfersPerGroup = 8;
/** A long group has more parts than a stored record usually holds. */
const longGroup = { share: 0.05, parts: 70 };

/**
 * Draws groups from a random stream of their own, so that a seed's other operations stay as they are. Each group comes
 * shortly after one of those, which gather around the faults.
 */
export function drawGroups(
  seed: number,
  accounts: readonly Account[],
  others: readonly Timed<LedgerOperation>[],
): Timed<LedgerOperation>[] {
  const random = seededRandom(seed, 'groups');
  const pick = <T>(items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  const transfers = others.filter(({ type }) => type === 'transfer');
  return Array.from({ length: Math.ceil(transfers.length / transfersPerGroup) }, (_, i) => {
    const id = `g${i + 1}`;
    const at = pick(transfers).at + random() * 20;
    const from = pick(accounts).id;
    const receivers = accounts.filter((account) => account.id !== from);
    const isLong = random() < longGroup.share;
    const length = isLong ? longGroup.parts : 1 + drawIndex(random, 5);
    const parts = Array.from({ length }, (_unused, place) => {
      const amount = isLong ? 1 : 1 + drawIndex(random, 30);
      return { id: place === 0 ? id : `${id}/${place}`, to: pick(receivers).id, amount };
    });
    const durability = random() < 0.3 ? 'committed' : 'local';
    const group = {
      type: 'transfer',
      ...parts[0]!,
      others: parts.slice(1),
      from,
      short: 'reject',
      durability,
    } as const;
    const operations: Timed<LedgerOperation>[] = [{ at, ...group }];
    if (random() < 0.5) operations.push({ at: at + random() * 500, type: 'repeat', id });
    return operations;
  }).flat();
}

/**
 * The calls of a careless client, which reuse the ids of a group: its last part alone, and the group without that part,
 * with a further one, and reversed. None of them may move money.
 */
export function misusesOf(group: TransferCommand): { part: TransferCommand; groups: TransferCommand[] } | undefined {
  const { transfer, others = [] } = group;
  const last = others.at(-1);
  if (!last) return undefined;
  const before = others.slice(0, -1);
  const further = { ...last, id: `${transfer.id}/further` };
  return {
    part: { ...group, transfer: last, others: undefined },
    groups: [
      { ...group, others: before },
      { ...group, transfer: further, others: [transfer, ...others] },
      { ...group, transfer: last, others: [...before.toReversed(), transfer] },
    ],
  };
}

/** Groups that reuse the id of a single transfer: beside a new transfer, and behind `earlier`, if there is one. */
export function groupsAround(single: TransferCommand, earlier: Transfer | undefined): TransferCommand[] {
  const { transfer } = single;
  const group = { ...single, short: 'reject' } as const;
  const withNew = { ...group, others: [{ ...transfer, id: `${transfer.id}/further`, amount: 1n }] };
  return earlier ? [withNew, { ...group, transfer: earlier, others: [transfer] }] : [withNew];
}

/** Checks after every step that each group is whole or absent in each stored record of a log, and in each block. */
export class WholeGroups {
  /** The parts of each group, by the `transferKey` of every part. */
  readonly #groups = new Map<string, readonly Transfer[]>();

  /** Notes a group before it is sent. */
  expect(parts: readonly Transfer[]): void {
    for (const part of parts) this.#groups.set(transferKey(part), parts);
  }

  stepped(node: NodeId, { persist }: Pick<Output<LedgerProtocol>, 'persist'>): void {
    if (this.#groups.size === 0 || persist.length === 0) return;
    // A step's writes are atomic, so only the last one of each key counts.
    const records = new Map(persist.map(({ key, value }) => [key, value]));
    for (const record of records.values()) {
      if (record?.kind === 'entry') this.#requireWhole(entriesOf(record), `a record of the log of ${node}`);
      if (record?.kind === 'block') this.#requireWhole(record.block.entries, `block ${record.block.height}`);
    }
  }

  #requireWhole(entries: readonly LoggedTransfer[], where: string): void {
    for (let at = 0; at < entries.length;) {
      const { value } = entries[at]!;
      const parts = this.#groups.get(transferKey(value)) ?? [value];
      const isWhole = parts.every(({ id }, i) => entries[at + i]?.value.id === id);
      invariant(isWhole, () => `${where} holds ${value.id}, but not its whole group`);
      at += parts.length;
    }
  }
}
