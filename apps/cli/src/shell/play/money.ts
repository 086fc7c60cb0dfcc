import type { NodeId } from '@synod/kernel';
import type { AccountId, BalanceMap } from '@synod/ledger';
import type { Settlement } from './settlement.js';

/** Amounts by account, without those of 0. */
export type Amounts = Readonly<Record<AccountId, bigint>>;

/** Where all the money is. The parts add up to `total`, unless other clients moved some while it was counted. */
export interface Money {
  readonly total: bigint;
  /** The sum of the spendable balances on the running homes. */
  readonly inBalances: bigint;
  /** Paid, but in no block yet, by payee. */
  readonly inNoBlock: Amounts;
  /** In blocks that the payee's home has not received yet. */
  readonly inMissedBlocks: Amounts;
  /** The spendable balances on the disks of crashed homes. */
  readonly onCrashedServers: Amounts;
}

interface Homes {
  readonly homes: ReadonlyMap<AccountId, NodeId>;
  isRunning(server: NodeId): boolean;
}

/** `maps` has the balances of every server, running or not. */
export function locateMoney(cluster: Homes, maps: ReadonlyMap<NodeId, BalanceMap>, settlement: Settlement): Money {
  const atHome = new Map<AccountId, bigint>();
  for (const [server, { balances }] of maps) {
    for (const { account, home, spendable } of balances) if (home === server) atHome.set(account, spendable);
  }
  let inBalances = 0n;
  const inNoBlock = new Map<AccountId, bigint>();
  const inMissedBlocks = new Map<AccountId, bigint>();
  const onCrashedServers = new Map<AccountId, bigint>();
  for (const [account, home] of cluster.homes) {
    const balance = atHome.get(account) ?? 0n;
    if (cluster.isRunning(home)) inBalances += balance;
    else if (balance > 0n) onCrashedServers.set(account, balance);
    const uncommitted = settlement.uncommittedCredit(account);
    if (uncommitted > 0n) inNoBlock.set(account, uncommitted);
    const missed = (settlement.balances.get(account) ?? 0n) - balance - uncommitted;
    if (missed > 0n) inMissedBlocks.set(account, missed);
  }
  return {
    total: sum(settlement.balances.values()),
    inBalances,
    inNoBlock: Object.fromEntries(inNoBlock),
    inMissedBlocks: Object.fromEntries(inMissedBlocks),
    onCrashedServers: Object.fromEntries(onCrashedServers),
  };
}

export function sum(amounts: Iterable<bigint>): bigint {
  let total = 0n;
  for (const amount of amounts) total += amount;
  return total;
}
