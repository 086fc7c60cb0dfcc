/**
 * A chain of blocks, each chosen by one Paxos instance that gathers contributions with its promises.
 *
 * @packageDocumentation
 */
export * from './ballot.js';
export * from './block.js';
export type { MissingBlocks } from './log/chain.js';
export { Consensus } from './consensus.js';
export type { LocalLog } from './log/local-log.js';
export type { Member } from './membership/member.js';
export { messageCodec } from './encoding/message-codec.js';
export * from './messages.js';
export * from './options.js';
export * from './encoding/records.js';
export { Replacing, type ReplaceResult } from './membership/replacing.js';
export {
  paxosRecordCodec,
  replicatedLog,
  type LogProtocol,
  type LogState,
  type ReplicatedLogOptions,
} from './replicated-log.js';
export * from './deprecated.js';
