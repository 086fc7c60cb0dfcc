/**
 * A replicated bank ledger. Each account has a home server, which executes the account's transfers locally while the
 * money suffices. When an account is short of money, a round of Paxos gathers the servers' local logs into one block,
 * which all servers append.
 *
 * @packageDocumentation
 */

// The API for applications.
export type { Account } from './state/accounts.js';
export { ledgerMachine } from './machine.js';
export type { LedgerOptions } from './options.js';
export type {
  FoundTransfer,
  LedgerBlock,
  LedgerCommand,
  LedgerProtocol,
  LedgerResult,
  Movement,
  TransferOutcome,
} from './protocol.js';
export type { NewAccount, Transfer } from './transfer.js';

// Building blocks for other Synod packages.
export { maxAmount, maxIdLength } from './checks.js';
export { LedgerAudit, type Holdings } from './ledger-audit.js';
export type {
  AccountBalance,
  AccountSelection,
  AttemptQueueCommand,
  BalanceMap,
  HeightRange,
  LedgerStatus,
  LocalLog,
  ServerReport,
  TransferCommand,
  TransferStatus,
} from './protocol.js';
export { Accounts } from './state/accounts.js';
export { Outcomes } from './state/outcomes.js';
export {
  ledgerKeys,
  ledgerRecordCodec,
  type LedgerRecord,
  type OutcomeRecord,
  type PendingRecord,
} from './encoding/records.js';
export {
  sameTransfer,
  showTransfer,
  showWithId,
  transferCodec,
  transferKey,
  type AccountId,
  type Durability,
  type GatherFrom,
  type LoggedTransfer,
  type ShortPolicy,
} from './transfer.js';
