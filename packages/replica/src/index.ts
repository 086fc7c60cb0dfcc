/**
 * A replicated state machine: every server applies the same commands in the same order, despite crashes.
 * Begin with {@link startReplica}.
 *
 * @packageDocumentation
 */

// The stable front.
export { SynodError, type ErrorCode } from '@synod/kernel';
export { DataDirectoryError } from '@synod/server/embed';
export type { Position, ReplicaOptions } from './options.js';
export type { Replica } from './replica.js';
export { startReplica } from './start-replica.js';
