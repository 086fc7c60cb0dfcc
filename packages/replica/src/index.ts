/**
 * A replicated state machine: every server applies the same commands in the same order, despite crashes.
 * Begin with {@link startReplica}.
 *
 * @packageDocumentation
 */

export type { AccessConfig, ClientAccess } from '@synod/cluster';
export { SynodError, type ErrorCode } from '@synod/kernel';
export { DataDirectoryError, type Logger, type ServerCertificates, type ServerTlsOptions } from '@synod/server/embed';
export { structuredCodec } from './encoding/commands.js';
export { HaltError } from './halt-error.js';
export type {
  CallOptions,
  InstanceOptions,
  Codec,
  FullPosition,
  Position,
  ReplicaOptions,
  SubmitOptions,
} from './options.js';
export type { NewServer, Replica } from './replica.js';
export type { Divergence, MemberStatus, ReplicaEventName, ReplicaEvents, ReplicaStatus } from './status.js';
export { startReplica } from './start-replica.js';
