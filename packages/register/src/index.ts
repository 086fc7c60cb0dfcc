/**
 * The atomic register: one value per key, replicated on a majority, one writer or many.
 *
 * @packageDocumentation
 */

// What applications use.
export type { Cell } from './replica/cell.js';
export { replicationByPattern, type KeyPattern } from './key-patterns.js';
export { registerMachine } from './machine.js';
export type { RegisterMessage } from './messages.js';
export type { Limits, RegisterOptions, Replication, Timing } from './options.js';
export type { RegisterCommand, RegisterProtocol, RegisterResult } from './protocol.js';
export type { Tag } from './timestamp.js';

// Building blocks for other Synod packages.
export type { QuorumId } from './membership/quorum-id.js';
export type { KeyedCell } from './replica/cell.js';
export { initialConfigId, type ConfigId, type Replacement } from './membership/configuration.js';
export { QuorumReadVotes } from './coordinator/quorum-read-votes.js';
export type { Incarnation } from './membership/incarnation.js';
export {
  phaseOf,
  type AckMessage,
  type Acquainted,
  type ConfigurationMessage,
  type Copy,
  type Introduce,
  type Item,
  type Page,
  type Peer,
  type ReadMessage,
  type RequestId,
  type ValueItem,
  type ValueMessage,
  type WriteItem,
  type WriteMessage,
} from './messages.js';
export { defaultLimits, defaultTiming, type OwnDisk } from './options.js';
export type {
  ConsultCommand,
  KeyCommand,
  PeerStatus,
  ReadResult,
  RegisterStatus,
  ReplaceCommand,
  ReplicaReply,
  WriteCommand,
} from './protocol.js';
export {
  nameInKey,
  registerKeys,
  registerRecordCodec,
  type RegisterRecord,
  type MemberState,
} from './replica/records.js';
export { subjectOf } from './subject.js';
export { compareTimestamps, isLaterTag, tagOf, type Timestamp } from './timestamp.js';

// Deprecated names.
export { Consultation, noMark, type Basis, type Mark, type NodeStanding } from './deprecated.js';
