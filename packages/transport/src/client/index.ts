export {
  AdminConnection,
  checkKey,
  checkTls,
  NodeConnection,
  ReplicaConnection,
  serverUnit,
  setDefaultTls,
  usesProxy,
  type BackupPage,
  type CallOptions,
  type ConnectionOptions,
  type Failpoint,
  type FailpointState,
  type LinkFaults,
  type NewMember,
  type NodeDescription,
  type NodeStatus,
  type Replaced,
  type Replacement,
  type ReplicaMember,
  type ReplicaStatus,
  type ServerAddress,
  type Session,
  type SessionOptions,
  type SilenceOrder,
  type SilenceReport,
  type SilenceSubject,
  type StoreDescription,
  type Submission,
  type TlsCertificates,
  type TlsOptions,
  type WatchedEvent,
  type WatchedMessage,
} from '@synod/rpc/client';
export { LedgerConnection, type LedgerSession } from '../ledger/ledger-connection.js';
export type { TransferResult } from '../ledger/transfer-wire.js';
export type { KeyOperation, OperationOutcome, RegisterOperation } from '../register/operation.js';
export { maxConsultKeys } from '../register/register-checks.js';
export { RegisterConnection, type RegisterSession, type RegisterValue } from '../register/register-connection.js';
export type { RegisterLayout, TokenLayout } from '../register/register-layout.js';
export type { OperationStats, PeerReport, RegisterReport } from '../register/register-report.js';
export type { TokenOperation, TokenOutcome } from '../token/operation.js';
export type { TokenChanged, TokenRead, TokenWrite, TokenWritten } from '../token/token-backend.js';
export { TokenConnection, type TokenSession } from '../token/token-connection.js';
export { ServerConnection } from './server-connection.js';
export type { OperationFigures } from '../deprecated.js';
