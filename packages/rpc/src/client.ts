export type {
  BackupPage,
  Failpoint,
  FailpointState,
  LinkFaults,
  Replaced,
  Replacement,
  SilenceOrder,
  SilenceSubject,
  StoreDescription,
} from './admin/admin-backend.js';
export { AdminConnection } from './admin/admin-connection.js';
export { setDefaultTls, usesProxy, type CallOptions, type ConnectionOptions } from './connection/call-options.js';
export { Connection } from './connection/connection.js';
export { fromServiceError } from './errors/wire-errors.js';
export type { NodeDescription, NodeStatus, ServerAddress } from './node/node-backend.js';
export { NodeConnection, type WatchedEvent, type WatchedMessage } from './node/node-connection.js';
export { checkKey } from './encoding/name-checks.js';
export type { NewMember, ReplicaMember, ReplicaStatus } from './replica/replica-backend.js';
export { ReplicaConnection } from './replica/replica-connection.js';
export type { SilenceReport } from './silence/topic.js';
export type { Session, SessionOptions, Submission } from './session/session-stream.js';
export { checkTls, type TlsCertificates, type TlsOptions } from './tls/tls-source.js';
export { serverUnit } from './tls/certificate.js';
