import type { NodeId } from '@synod/kernel';
import type { AccountBalance, BalanceMap, LocalLog, TransferOutcome } from '../../protocol.js';
import type { AccountId, GatherFrom, ShortPolicy, Transfer } from '../../transfer.js';

/** How long running servers may take to connect, catch up or respond. */
export const waitLimitMs = 10_000;

interface Limited {
  readonly timeoutMs?: number;
}

/**
 * The ledger calls that playing a set of a transaction file needs. A call that names an account goes to the account's
 * home. Failed calls reject with `SynodError`.
 */
export interface PlayedLedger {
  balance(account: AccountId, options?: Limited): Promise<AccountBalance>;
  balanceMap(server: NodeId, options?: Limited): Promise<BalanceMap>;
  log(server: NodeId, options: Limited & { readonly after: number }): Promise<LocalLog>;
  attemptQueue(account: AccountId, gather: readonly NodeId[]): Promise<{ readonly height: number }>;
  transfer(
    transfer: Transfer,
    options: { readonly short: ShortPolicy; readonly gather: GatherFrom },
  ): Promise<TransferOutcome>;
}

/** The servers that a set is played on: processes, or a simulation. */
export interface PlayedCluster {
  readonly ledger: PlayedLedger;
  readonly majority: number;
  /** The home of each known account, in natural order of the accounts. */
  readonly homes: ReadonlyMap<AccountId, NodeId>;
  /** Adds the accounts that `homes` lacks. */
  addAccounts(balances: readonly AccountBalance[]): void;
  isRunning(server: NodeId): boolean;
  /** Gives every server the links that `allowed` names. If that changes any link, waits as `settle` does. */
  setLinks(allowed: (server: NodeId) => readonly NodeId[]): Promise<void>;
  /** Waits until the running servers among these have their links, and the blocks of their linked peers. */
  settle(servers: readonly NodeId[]): Promise<void>;
  /** Waits until the running servers among these have committed the block of this height. */
  reached(height: number, servers: readonly NodeId[]): Promise<void>;
}
