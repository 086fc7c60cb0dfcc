/**
 * The atomic register: one value per key, replicated on a majority, one writer or many.
 *
 * @packageDocumentation
 */
export type { QuorumId } from './membership/quorum-id.js';
export type { Cell, KeyedCell } from './replica/cell.js';
export { initialConfigId, type ConfigId, type Replacement } from './membership/configuration.js';
export { QuorumReadVotes } from './coordinator/quorum-read-votes.js';
export type { Incarnation } from './membership/incarnation.js';
export { replicationByPattern, type KeyPattern } from './key-patterns.js';
export { registerMachine } from './machine.js';
export * from './messages.js';
export {
  defaultLimits,
  defaultTiming,
  type Limits,
  type OwnDisk,
  type RegisterOptions,
  type Replication,
  type Timing,
} from './options.js';
export * from './protocol.js';
export {
  nameInKey,
  registerKeys,
  registerRecordCodec,
  type RegisterRecord,
  type MemberState,
} from './replica/records.js';
export { subjectOf } from './subject.js';
export { compareTimestamps, isLaterTag, tagOf, type Tag, type Timestamp } from './timestamp.js';
export * from './deprecated.js';
