// Bursts of transfers that make logs and blocks large, for the runs with slow links.
import type { NodeId, Random } from '@synod/kernel';
import { drawIndex, type Schedule, type Timed } from '@synod/simulator';
import type { DrawLarge } from '@synod/simulator/internal/slow-links';
import type { LedgerBlock } from '../protocol.js';
import type { Account } from '../state/accounts.js';
import type { LoggedTransfer, Transfer } from '../transfer.js';
import type { LedgerOperation } from './operation.js';
import type { SimulatedBank } from './simulated-bank.js';

// The transfers are about as large as the bank allows, so that few of them fill a link.
const idLength = 120;
const memo = 'm'.repeat(256);
const bytesPerTransfer = 390;
const prefix = 'bulk-';
/** Caches `withoutBulk`, which each statement needs for the whole chain. */
const otherEntries = new WeakMap<LedgerBlock, readonly LoggedTransfer[]>();

/** Each server has an account that pays only these transfers, and never runs out of money. */
export function bulkAccounts(nodes: readonly NodeId[]): Account[] {
  return nodes.map((home) => ({ id: prefix + home, home, initial: 1_000_000n }));
}

/** The entries of a block whose statements are checked. Those of a bulk account would not fit into one page. */
export function withoutBulk(block: LedgerBlock): readonly LoggedTransfer[] {
  const entries = otherEntries.get(block) ?? block.entries.filter(({ value }) => !value.to.startsWith(prefix));
  otherEntries.set(block, entries);
  return entries;
}

/** How long all large transfers of a schedule take to cross one link. */
export function bulkTransferMs({ network, operations }: Schedule<LedgerOperation>): number {
  const counts = operations.map((operation) => (operation.type === 'transfer' ? (operation.bulk ?? 0) : 0));
  const bytes = counts.reduce((sum, count) => sum + count * bytesPerTransfer, 0);
  return bytes / (network.bytesPerMs ?? Infinity);
}

/** Draws one burst. Its last transfer waits for a commit, and so starts a round. */
export function drawBulkPayment(
  { at, number, bytes }: Parameters<DrawLarge<LedgerOperation>>[0],
  random: Random,
  nodes: readonly NodeId[],
): Timed<LedgerOperation>[] {
  const accounts = bulkAccounts(nodes);
  const place = drawIndex(random, accounts.length);
  const from = accounts[place]!.id;
  const to = accounts[(place + 1) % accounts.length]!.id;
  const bulk = Math.floor(bytes / bytesPerTransfer);
  const durability = random() < 0.6 ? 'committed' : 'local';
  return [{ at, type: 'transfer', id: `bulk${number}`, from, to, amount: 1, short: 'reject', durability, bulk }];
}

/** Sends `count` variants of a transfer once each, if its home is running. The audit checks those that are executed. */
export function payInBulk(bank: SimulatedBank, model: Transfer, count: number): void {
  const home = bank.home(model.from);
  const node = bank.nodeOf(home);
  if (!bank.simulation.isUp(node)) return;
  for (let number = 1; number <= count; number++) {
    const transfer = { ...model, id: `${model.id}-${number}`.padEnd(idLength, '-'), memo };
    const command = { type: 'transfer', transfer, short: 'reject', durability: 'local', gather: undefined } as const;
    bank.simulation.invoke(node, command, (result) => {
      if (result.type !== 'outcome' || bank.nodeOf(home) !== node || bank.isLost(home)) return;
      const { sequence } = result.outcome;
      if (sequence > 0) bank.audit.acknowledged({ owner: home, sequence, value: transfer });
    });
  }
}
