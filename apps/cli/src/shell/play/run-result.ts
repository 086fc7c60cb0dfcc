import type { NodeId } from '@synod/kernel';
import type { AccountId } from '@synod/ledger';
import type { TransferDisposition } from './played-transfer.js';

/** The state after one set, as `--json` prints it. Keys are in natural order, transfers in file order. */
export interface SetResult {
  readonly set: string;
  readonly live: readonly NodeId[];
  /** At the end of the set. A transfer that was executed after waiting or after a round is `consensus`. */
  readonly status: Readonly<Record<string, TransferDisposition>>;
  /** Transfers of earlier sets that left their queue in this one. */
  readonly late?: Readonly<Record<string, TransferDisposition>>;
  /** Each account's spendable balance on its home; null if that has crashed. */
  readonly own: Readonly<Record<AccountId, bigint | null>>;
  /** Every server's view of every account. */
  readonly map: Readonly<Record<NodeId, Readonly<Record<AccountId, bigint>> | null>>;
  /** The balances after all executed transfers, including uncommitted credits. */
  readonly settled: Readonly<Record<AccountId, bigint>>;
  /** By account in natural order, then first in first out. */
  readonly pending: readonly string[];
  /** The height of each server; null if it has crashed. */
  readonly blocks: Readonly<Record<NodeId, number | null>>;
}

/** The result of a run. */
export interface RunResult {
  readonly sets: readonly SetResult[];
}
