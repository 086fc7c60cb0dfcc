/**
 * What a client needs to know about registers. Loads no state machine.
 *
 * @packageDocumentation
 */
export { QuorumReadVotes } from './coordinator/quorum-read-votes.js';
export { isLaterTag, tagOf } from './timestamp.js';
export { replicationByPattern } from './key-patterns.js';
