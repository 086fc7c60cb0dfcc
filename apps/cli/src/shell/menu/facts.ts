import type { Tag, Token, TransferOutcome } from '@synod/client';
import type { NodeId, PerformanceReport } from '@synod/kernel';
import type { AccountId, HeightRange, LedgerBlock, LoggedTransfer, Transfer } from '@synod/ledger';
import type { SilenceReport } from '@synod/transport/client';
import type { ServerState } from '@synod/lab';
import type { ChangeAnswer, TokenAnswer } from '../../commands/registers/token-answers.js';
import type { Money } from '../play/money.js';
import type { TransferRow } from '../play/played-transfer.js';
import type { SetResult } from '../play/run-result.js';

/** The result of a command, which each front end (text, JSON, terminal UI) renders in its own way. */
export type Facts =
  | (Inspected & { readonly kind: 'balances'; readonly rows: readonly BalanceRow[] })
  | (Inspected & { readonly kind: 'logs'; readonly servers: readonly LogFacts[] })
  | (Inspected & { readonly kind: 'blocks'; readonly servers: readonly BlockFacts[] })
  | (Inspected & { readonly kind: 'performance'; readonly servers: readonly PerformanceFacts[] })
  | (Inspected & {
      readonly kind: 'balance-maps';
      readonly accounts: readonly AccountId[];
      readonly servers: readonly MapFacts[];
    })
  | (Inspected & {
      readonly kind: 'account-map';
      readonly account: AccountId;
      readonly views: readonly ViewRow[];
      /** Undefined while some server does not answer: its log may hold transfers of the account. */
      readonly aggregate: bigint | undefined;
    })
  | SetFacts
  | TransferFacts
  | (Inspected & { readonly kind: 'tokens'; readonly tokens: readonly TokenFacts[] })
  | (TokenAnswer & { readonly kind: 'token' })
  | (ChangeAnswer & { readonly kind: 'token-created' | 'token-dropped' })
  | { readonly kind: 'all'; readonly parts: readonly { readonly command: string; readonly facts: Facts }[] }
  | {
      readonly kind: 'said';
      readonly text: string;
      /** @internal A consequence, for a line of its own. */
      readonly note?: string;
      /** @internal The pending transfers that `text` names, with their present reasons. */
      readonly waiting?: readonly TransferRow[];
    };

/** The part common to all results that come from querying servers. */
export interface Inspected {
  /** Servers that run but did not respond, with the reason. */
  readonly silent: readonly SilentServer[];
}

export interface SilentServer {
  readonly server: NodeId;
  readonly reason: string;
}

export interface SetFacts {
  readonly kind: 'set';
  /** Servers that should have been live, but did not run when it began. */
  readonly crashed: readonly NodeId[];
  readonly result: SetResult;
  readonly transfers: readonly TransferRow[];
  /** Menu commands that the file lists after this set. */
  readonly commands: readonly string[];
  /** @internal */
  readonly money?: Money;
  /** @internal The transfers of `result.pending`, with their present reasons. */
  readonly waiting?: readonly TransferRow[];
  /** @internal Set if the live servers are no majority. */
  readonly note?: string;
}

/** A transfer that the menu has made or withdrawn. Its id is the short one. */
export interface TransferFacts
  extends Pick<Transfer, 'id' | 'from' | 'to' | 'amount'>, Pick<TransferOutcome, 'status' | 'committed' | 'reason'> {
  readonly kind: 'transfer';
  /** @internal The pending transfers that were paid as a result, if any. */
  readonly paid?: readonly Transfer[];
}

export interface BalanceRow {
  readonly account: AccountId;
  readonly home: NodeId;
  readonly spendable: bigint;
  readonly pending: number;
  readonly state: ServerState;
}

export interface LogFacts {
  readonly server: NodeId;
  readonly state: ServerState;
  readonly entries: readonly LoggedTransfer[];
  readonly pending: readonly Transfer[];
  /** @internal Why each of `pending` waits now. */
  readonly reasons?: readonly string[];
}

export interface BlockFacts {
  readonly server: NodeId;
  readonly state: ServerState;
  readonly blocks: readonly LedgerBlock[];
  /** Skipped with a snapshot, and not filled in yet. */
  readonly missing: HeightRange | undefined;
}

/** `report` is undefined for a server that does not run: figures are not kept on disk. */
export interface PerformanceFacts {
  readonly server: NodeId;
  readonly state: ServerState;
  /** What its report counts as requests. */
  readonly requests: 'transfer' | 'operation';
  readonly report: PerformanceReport | undefined;
}

export interface MapFacts {
  readonly server: NodeId;
  readonly state: ServerState;
  readonly height: number;
  readonly balances: ReadonlyMap<AccountId, bigint>;
}

export interface ViewRow {
  readonly server: NodeId;
  readonly state: ServerState;
  readonly balance: bigint;
}

export interface TokenFacts {
  readonly id: string;
  readonly writer: NodeId;
  /** The nodes that hold it, in natural order: the writer and its readers. */
  readonly replicas: readonly ReplicaFacts[];
  /** The tag of the newest cell that any replica reported; undefined if none reported one. */
  readonly newest: Tag | undefined;
}

/** One replica of a token. */
export interface ReplicaFacts {
  readonly server: NodeId;
  readonly state: ServerState;
  /** The silences that concern this token. */
  readonly silences: readonly SilenceReport[];
  /** Undefined if the replica did not report this token. */
  readonly holds: HeldToken | undefined;
  /** It holds the newest cell that any replica reported. */
  readonly isNewest: boolean;
}

/** What a replica holds of a token. */
export type HeldToken =
  | { readonly kind: 'nothing' }
  | ({ readonly tag: Tag } & (
      | { readonly kind: 'created' | 'dropped' }
      | ({ readonly kind: 'written' } & Pick<Token, 'name' | 'domain' | 'partial'>)
    ));
