import type { NodeId } from '@synod/kernel';
import type { AccountId, Durability, ShortPolicy } from '../transfer.js';

/** An action of a simulated client or operator. A client repeats a `transfer` until it learns the outcome. */
export type LedgerOperation =
  | {
      readonly type: 'transfer';
      readonly id: string;
      readonly from: AccountId;
      readonly to: AccountId;
      readonly amount: number;
      readonly short: ShortPolicy;
      readonly durability: Durability;
      readonly memo?: string;
      /** @internal This many large transfers between the same accounts are sent just before this one. */
      readonly bulk?: number;
      /** @internal Makes this transfer the first part of a group. */
      readonly others?: readonly { readonly id: string; readonly to: AccountId; readonly amount: number }[];
    }
  /** A client asks `server` to open an account, and then the other servers until it has an answer. */
  | { readonly type: 'open'; readonly account: AccountId; readonly home: NodeId; readonly server: NodeId }
  | { readonly type: 'statement'; readonly account: AccountId }
  /** Clients read the accounts that the next block pays, as soon as one server has committed it. */
  | { readonly type: 'read-next-block' }
  /** Upgrades a server, which runs release 0.3.0 from the start of the simulation until this operation. */
  | { readonly type: 'upgrade'; readonly server: NodeId }
  | { readonly type: 'repeat'; readonly id: string }
  | { readonly type: 'withdraw'; readonly id: string }
  /**
   * An operator replaces a server. The old node is crashed, or with `cutOff` partitioned from all others. The new node
   * crashes after `rebootMs`, and restarts after as long again.
   */
  | { readonly type: 'replace'; readonly server: NodeId; readonly cutOff: boolean; readonly rebootMs: number };
