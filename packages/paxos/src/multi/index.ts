/**
 * A replicated log on Multi-Paxos, with snapshots and changes of membership: the machine below `@synod/replica`.
 *
 * @packageDocumentation
 */

// Building blocks for other Synod packages.
export type { Context } from './context.js';
export { multiPaxos } from './definition.js';
export { inPlaceMessageCodec, multiMessageCodec, multiMessageTypes, multiRecordCodec } from './encoding.js';
export type { MultiPaxos } from './machine.js';
export { advance, firstHead, isMajority, memberOf } from './model.js';
export type { Batch, Block, Config, Head, Manifest, Member, Role } from './model.js';
export type { Change, Message, MultiOptions, MultiProtocol, Tuning } from './protocol.js';
export { multiKeys, type MultiRecord } from './records.js';
export type { MultiOutput } from './step.js';
