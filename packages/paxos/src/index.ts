/**
 * A chain of blocks, each chosen by one Paxos instance whose promises bring the servers' uncommitted entries.
 *
 * @packageDocumentation
 */

// What applications use.
export type { Ballot } from './ballot.js';
export type { Block, Change, Entry, ValueCodec } from './block.js';
export { Consensus } from './consensus.js';
export { messageCodec } from './encoding/message-codec.js';
export type { Application, ConsensusOptions, Limits, RoundEnd, Timing } from './options.js';
export { replicatedLog, type LogProtocol, type LogState, type ReplicatedLogOptions } from './replicated-log.js';

// Building blocks for other Synod packages.
export { messageTypes } from './encoding/message-codec.js';
export { compareBallots, noBallot, sameBallot, showBallot } from './ballot.js';
export {
  compareEntries,
  hasItsHash,
  makeBlock,
  readBallot,
  readBlock,
  readEntries,
  readEntry,
  sizeOf,
  writeBallot,
  writeBlock,
  writeEntries,
  writeEntry,
  type BlockContent,
} from './block.js';
export type { MissingBlocks } from './log/chain.js';
export type { LocalLog } from './log/local-log.js';
export type { Member } from './membership/member.js';
export type {
  Accept,
  Accepted,
  Acquainted,
  Backfill,
  Blocks,
  Commit,
  Fetch,
  History,
  Introduce,
  Nack,
  PaxosMessage,
  Prepare,
  PromiseMessage,
  RoundCoverage,
  Snapshot,
  Status,
  Withdraw,
} from './messages.js';
export {
  defaultLimits,
  defaultTiming,
  type LocalCoverage,
  type OwnDisk,
  type PageLimits,
  type PaxosEffects,
} from './options.js';
export {
  entriesOf,
  liveKeys,
  nodeOfKey,
  paxosKeys,
  readPaxosRecord,
  sequenceOfKey,
  writePaxosRecord,
  type EntryRecord,
  type MemberState,
  type PaxosRecord,
} from './encoding/records.js';
export { Replacing, type ReplaceResult } from './membership/replacing.js';
export { paxosRecordCodec } from './replicated-log.js';

// Deprecated names.
export type { DiskStanding, Finding, Promise, Survey } from './deprecated.js';
