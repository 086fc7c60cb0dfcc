import type { NodeId, PerformanceReport } from '@synod/kernel';
import type { ReasonCode } from './internal/transfer-reasons.js';
import type { Ballot, Block, Change, PaxosMessage, ReplaceResult } from '@synod/paxos';
import type { LedgerRecord } from './encoding/records.js';
import type {
  AccountId,
  Durability,
  GatherFrom,
  LoggedTransfer,
  NewAccount,
  ShortPolicy,
  Transfer,
} from './transfer.js';

/** The vocabularies of the ledger machine. */
export interface LedgerProtocol {
  command: LedgerCommand;
  result: LedgerResult;
  message: PaxosMessage<Transfer>;
  record: LedgerRecord;
}

export type LedgerBlock = Block<Transfer>;

/** What a caller can ask one server. Answers show only what is durable. */
export type LedgerCommand =
  | TransferCommand
  | AttemptQueueCommand
  /**
   * A pending transfer is never to be executed: it is rejected, and those behind it go on. One that is decided is answered as it
   * is.
   */
  | { readonly type: 'withdraw'; readonly account: AccountId; readonly id: string }
  | PendingCommand
  | ({ readonly type: 'balance'; readonly account: AccountId } & MajorityOptions)
  /** Every account as this server knows it; `home`: only the accounts of that server. */
  | ({ readonly type: 'balance-map'; readonly home?: NodeId } & AccountSelection)
  /** The accounts that this server is home of, for its report. */
  | { readonly type: 'own' }
  /** Opens the accounts that do not exist, and is answered when blocks hold all of them. */
  | { readonly type: 'open'; readonly accounts: readonly NewAccount[] }
  /** What became of a transfer. Only on the account's home. */
  | ({ readonly type: 'lookup'; readonly account: AccountId; readonly id: string } & MajorityOptions)
  | StatementCommand
  /** The local log, without the entries up to a sequence (default 0), and what is pending. */
  | { readonly type: 'log'; readonly after?: number }
  /**
   * Committed blocks from a height on; at most `limit`, and at most about 1 MiB of them, but at least one if there is
   * one. Those that are missing (`LedgerStatus.missing`) are passed over.
   */
  | { readonly type: 'blocks'; readonly from: number; readonly limit: number }
  | { readonly type: 'status' }
  /** Gives another server another disk and address, by a block. Done already, it is answered as before. */
  | { readonly type: 'replace'; readonly change: Change };

/** Restricts a balance map to a page of the accounts and to named ones. Without `limit` and `accounts` it has all. */
export interface AccountSelection {
  /** The size of the page. Pages list the configured accounts, then the others in the order of their opening. */
  readonly limit?: number | undefined;
  /** How many accounts come before the page. Default 0. */
  readonly after?: number | undefined;
  /** Those of these accounts that exist, in this or another Unicode form, are listed too. */
  readonly accounts?: readonly AccountId[] | undefined;
  /** The server catches up with a majority before it leaves out one of `accounts`. */
  readonly catchUp?: boolean | undefined;
}

/** How a read makes sure that the server holds every block that was committed before it. */
export interface MajorityOptions {
  /** Fails with `no_quorum` unless a majority confirms that. Without it, only a statement asks a majority. */
  readonly requireMajority?: boolean | undefined;
  /** The longest wait for the majority and the missing blocks. It ends sooner after 2 s without a block. Default 5,000. */
  readonly waitMs?: number | undefined;
}

/** Asks the home of an account for one page of its statement. */
export interface StatementCommand extends MajorityOptions {
  readonly type: 'statement';
  readonly account: AccountId;
  /** Leaves out the movements up to this number. */
  readonly after: number;
  /** Leaves out all but this many of the latest movements. */
  readonly last?: number | undefined;
  readonly limit: number;
  /** Leaves out the movements before this time, in Unix milliseconds, and those without a time. */
  readonly since?: number | undefined;
  /** Leaves out the movements from this time on. */
  readonly until?: number | undefined;
  /** Asks no majority unless it is required, because the first page of this statement has done so. */
  readonly isLaterPage?: boolean | undefined;
}

/** One page of a statement. */
export interface StatementPage {
  readonly type: 'statement';
  readonly movements: readonly Movement[];
  /** There may be further movements. */
  readonly more: boolean;
  /** A majority has confirmed that the server holds every block that was committed before the request. */
  readonly confirmed?: boolean;
  /** The committed balance before the page. */
  readonly openingBalance?: bigint;
  /** How many movements have no time and may lie on either side of a bound of the period. They count as the earliest. */
  readonly undated?: number;
  /** A committed block is dated at or after `until`, so the period will never change. Only on a first page. */
  readonly final?: boolean | undefined;
  /** The time of the server's last block, if it has one. Only on a first page. */
  readonly chainTime?: number | undefined;
  /** The server's time of day. Only on a first page. */
  readonly serverTime?: number | undefined;
  /** Only on a first page, and only if there are any. */
  readonly uncommitted?: UncommittedPayments | undefined;
}

/** What an account had paid when its statement was asked for, in transfers that no block held. */
export interface UncommittedPayments {
  /** The oldest 1,000, in the order of their execution. */
  readonly transfers: readonly Transfer[];
  /** The sum of all of them. */
  readonly amount: bigint;
  /** All of them were executed after a block with this time was committed. Absent if none is known to precede them. */
  readonly executedAfter?: number | undefined;
}

/** A committed transfer, as the statement of one of its two accounts shows it. */
export interface Movement {
  /** Its position in the statement, from 1. */
  readonly number: number;
  /** The height of its block. */
  readonly height: number;
  /** The time of its block, in Unix milliseconds. Blocks from before all servers ran a release after 0.3.0 have none. */
  readonly time?: number | undefined;
  /** The transfer's id, which is unique only for its sender. */
  readonly id: string;
  /** The other account. */
  readonly other: AccountId;
  /** Negative if the money left the account. */
  readonly amount: bigint;
  /** The committed balance after it. */
  readonly balance: bigint;
  readonly memo?: string | undefined;
}

/** A transfer and its present outcome. */
export interface FoundTransfer extends TransferOutcome, Omit<Transfer, 'opensAt'> {}

export interface TransferCommand {
  readonly type: 'transfer';
  readonly transfer: Transfer;
  readonly short: ShortPolicy;
  readonly durability: Durability;
  readonly gather: GatherFrom;
}

/**
 * Attempts the head of one account's queue like a new transfer; while heads execute, the next; ends when the queue is
 * empty or its head stays short. For transaction files, where nothing else starts a round for a queue.
 */
export interface AttemptQueueCommand {
  readonly type: 'attempt-queue';
  readonly account: AccountId;
  readonly gather: GatherFrom;
}

/** Asks the home of an account for one page of its queue. */
export interface PendingCommand {
  readonly type: 'pending';
  readonly account: AccountId;
  /** The `next` of the page before; 0 for the first page. */
  readonly after: number;
  readonly limit: number;
}

/** Pending transfers of one account, in the order in which they will be paid. */
export interface PendingPage {
  readonly transfers: readonly Transfer[];
  /** Where the next page begins, even if transfers leave the queue meanwhile; undefined on the last page. */
  readonly next: number | undefined;
}

/** The answer to a command, or `error` if the command failed. */
export type LedgerResult =
  | { readonly type: 'outcome'; readonly outcome: TransferOutcome }
  | { readonly type: 'queue'; readonly executed: readonly string[]; readonly height: number }
  | ({ readonly type: 'pending' } & PendingPage)
  | { readonly type: 'balance'; readonly balance: AccountBalance }
  | { readonly type: 'balance-map'; readonly map: BalanceMap }
  | ({ readonly type: 'own' } & Pick<ServerReport, 'own' | 'totals'>)
  /** The accounts as they exist, in the order of the command. One may have another home, or another Unicode form. */
  | { readonly type: 'opened'; readonly accounts: readonly NewAccount[] }
  | { readonly type: 'found'; readonly transfer: FoundTransfer | undefined }
  | StatementPage
  | { readonly type: 'log'; readonly log: LocalLog }
  | { readonly type: 'blocks'; readonly blocks: readonly LedgerBlock[]; readonly height: number }
  | { readonly type: 'status'; readonly status: LedgerStatus }
  | ReplaceResult;

/** `local`: executed at once. `consensus`: executed after a round, or after waiting in the queue. */
export type TransferStatus = 'local' | 'consensus' | 'pending' | 'rejected';

/** What became of a transfer. Durable before it is answered. */
export interface TransferOutcome {
  readonly id: string;
  readonly status: TransferStatus;
  /** Its number in the owner's log, if it was executed; otherwise 0. */
  readonly sequence: number;
  /** Why it is pending or rejected, for people; empty if it was executed. */
  readonly reason: string;
  /**
   * The reason for programs, if there is one. A rejection uses up its id whatever the code, so try again with a new id.
   *
   * - `insufficient_funds`: a round heard from all servers, and the money is not there.
   * - `incomplete_round`: the round did not hear from some servers, so the money may exist.
   * - `no_quorum`: no majority answered. An executed transfer with `committed: false` can have this too.
   * - `behind_pending`: an earlier transfer of the account waits.
   * - `withdrawn`: it was withdrawn while it was pending.
   */
  readonly reasonCode?: ReasonCode;
  /** It stands in a committed block. */
  readonly committed: boolean;
  /** The server's committed height when it answered. */
  readonly height: number;
}

export interface AccountBalance {
  readonly account: AccountId;
  readonly home: NodeId;
  /** Initial balance and committed blocks. */
  readonly committed: bigint;
  /** `committed` less what left in transfers that no block holds yet; equals `committed` away from the home. */
  readonly spendable: bigint;
  /** Transfers that wait in the queue. */
  readonly pending: number;
}

/** Every account as one server knows it, in natural order. */
export interface BalanceMap {
  readonly server: NodeId;
  readonly height: number;
  readonly balances: readonly AccountBalance[];
  /** True if accounts were left out, because the caller may not read their balances. */
  readonly partial?: boolean | undefined;
  /** The number of all accounts. Set only if `balances` is a selection, which need not be in natural order. */
  readonly total?: number | undefined;
}

/** What one server holds that no block does. */
export interface LocalLog {
  readonly server: NodeId;
  readonly height: number;
  /** Executed, in order of their sequence. */
  readonly entries: readonly LoggedTransfer[];
  /** Accepted but short: by account in natural order, then first in first out. */
  readonly pending: readonly Transfer[];
}

export interface LedgerStatus {
  readonly server: NodeId;
  /** Committed height. */
  readonly height: number;
  /** Hash of the last block, or of the genesis. */
  readonly hash: string;
  /** The time of the last block, if it has one. A server does not send it to clients. */
  readonly time?: number | undefined;
  readonly promised: Ballot;
  /** The round this server leads now, if any, and its phase. */
  readonly round: { readonly ballot: Ballot; readonly phase: 'prepare' | 'accept' } | undefined;
  readonly logLength: number;
  readonly pending: number;
  /** Transfers waiting for a round right now. */
  readonly undecided: number;
  /** Peers whose links are up, in natural order. */
  readonly connected: readonly NodeId[];
  /** Whether it may vote, because its peers have admitted its disk. */
  readonly ready: boolean;
  /** The identity of its disk: 16 hexadecimal digits. */
  readonly disk: string;
  /** Started as a replacement, it waits until a block names its disk. */
  readonly waits: boolean;
  /** Behind a peer, fetching blocks. */
  readonly catchingUp: boolean;
  /** Heights whose blocks a snapshot let it skip and that it has not filled in yet. */
  readonly missing: HeightRange | undefined;
}

/** Both included. */
export interface HeightRange {
  readonly from: number;
  readonly to: number;
}

/** What a server reports continuously. */
export interface ServerReport {
  readonly status: LedgerStatus;
  /** The accounts this server is home of: the configured ones, then the first 100 that were opened. */
  readonly own: readonly AccountBalance[];
  /** The number and the sums of all its accounts. Set only if `own` leaves some out. */
  readonly totals?: { readonly accounts: number; readonly committed: bigint; readonly spendable: bigint } | undefined;
  readonly performance: Pick<PerformanceReport, 'writes' | 'loopDelayMs'> & {
    readonly transfersPerSecond: number;
    readonly p50Ms: number;
    readonly p99Ms: number;
  };
}
