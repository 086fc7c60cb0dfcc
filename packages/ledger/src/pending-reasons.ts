import { quorumSize, type NodeId } from '@synod/kernel';
import type { AccountId, Transfer } from './transfer.js';

/** What an observer knows of a home with pending transfers. */
export interface HomeStanding {
  readonly home: NodeId;
  readonly isRunning: boolean;
  /** The peers whose links are up. */
  readonly connected: readonly NodeId[];
  /** The size of the cluster. */
  readonly servers: number;
  /** It may lack some accounts. */
  readonly balances: readonly { readonly account: AccountId; readonly spendable: bigint }[];
}

/**
 * Why each of a home's pending transfers waits now, given in the order of their queues. A server gives a reason only
 * when it queues a transfer, and that is outdated once a link or a balance changes.
 */
export function pendingReasons(pending: readonly Transfer[], standing: HomeStanding): string[] {
  const balances = new Map(standing.balances.map(({ account, spendable }) => [account, spendable]));
  const queued = new Map<AccountId, number>();
  return pending.map((transfer) => {
    const ahead = queued.get(transfer.from) ?? 0;
    queued.set(transfer.from, ahead + 1);
    return ahead > 0 ? `${ahead} pending before it` : reasonOfFirst(transfer, balances.get(transfer.from), standing);
  });
}

function reasonOfFirst({ from, amount }: Transfer, balance: bigint | undefined, standing: HomeStanding): string {
  const { home, isRunning, connected, servers } = standing;
  if (!isRunning) return homeIsDown(home);
  const shortfall = balance === undefined ? `${amount} needed` : `${from} holds ${balance}, ${amount} needed`;
  const hasMajority = new Set([home, ...connected]).size >= quorumSize(servers);
  return hasMajority ? `insufficient funds: ${shortfall}` : `no majority to collect funds: ${shortfall}`;
}

export function homeIsDown(home: NodeId): string {
  return `${home}, its home, is down`;
}
