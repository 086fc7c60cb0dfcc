import { quorumSize, type NodeId } from '@synod/kernel';
import type { AccountId, Transfer } from './transfer.js';

/** The state of a server with pending transfers, as seen from outside. */
export interface ObservedHome {
  readonly home: NodeId;
  readonly isRunning: boolean;
  /** The peers whose links are up. */
  readonly connected: readonly NodeId[];
  /** The size of the cluster. */
  readonly servers: number;
  /** The spendable balances that the server reports. Some of its accounts may be missing. */
  readonly balances: readonly { readonly account: AccountId; readonly spendable: bigint }[];
}

/**
 * Returns, for each of a server's pending transfers, a text that says why it is still waiting. `pending` must be in
 * queue order. The reason that the server gave when it queued the transfer is outdated once a link or a balance
 * changes.
 */
export function pendingReasons(pending: readonly Transfer[], observed: ObservedHome): string[] {
  const balances = new Map(observed.balances.map(({ account, spendable }) => [account, spendable]));
  const queued = new Map<AccountId, number>();
  return pending.map((transfer) => {
    const ahead = queued.get(transfer.from) ?? 0;
    queued.set(transfer.from, ahead + 1);
    return ahead > 0 ? `${ahead} pending before it` : reasonOfFirst(transfer, balances.get(transfer.from), observed);
  });
}

function reasonOfFirst({ from, amount }: Transfer, balance: bigint | undefined, observed: ObservedHome): string {
  const { home, isRunning, connected, servers } = observed;
  if (!isRunning) return homeIsDown(home);
  const shortfall = balance === undefined ? `${amount} needed` : `${from} holds ${balance}, ${amount} needed`;
  const hasMajority = new Set([home, ...connected]).size >= quorumSize(servers);
  return hasMajority ? `insufficient funds: ${shortfall}` : `no majority to collect funds: ${shortfall}`;
}

export function homeIsDown(home: NodeId): string {
  return `${home}, its home, is down`;
}
